//go:build slow

package bed_test

import (
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

// joins adds keys that pair facts of even and of odd ids.
var joins = feature{"join", func(r *pipeline) {
	within := oneOf(r.plan, time.Hour, 3*time.Hour)
	join := func(t turn) window.Join[string, fact, fact] {
		alone := func(_ *sheaf.Turn, _ string, f fact) { t.emit("alone", f.At+within.Milliseconds(), tallyOf(f)) }
		return window.Join[string, fact, fact]{
			Within: within, Grace: t.grace(), LeftAlone: alone, RightAlone: alone,
			Match: func(_ *sheaf.Turn, _ string, a, b fact) { t.emit("pair", max(a.At, b.At), tallyOf(a, b)) },
		}
	}
	r.kinds = append(r.kinds, &kind{
		name: "join", straggling: true,
		update: func(t turn, s *holding, f fact) error {
			if f.ID%2 == 0 {
				return join(t).Left(t.Turn, &s.Sides, f)
			}
			return join(t).Right(t.Turn, &s.Sides, f)
		},
		wake: func(t turn, s *holding) error { return join(t).Wake(t.Turn, t.key(), &s.Sides) },
		plain: func(facts []fact, emit func(string, int64, tally)) (none tally) {
			for _, a := range facts {
				alone := true
				for _, b := range facts {
					if a.ID%2 != b.ID%2 && a.time().Sub(b.time()).Abs() <= within {
						if alone = false; a.ID%2 == 0 {
							emit("pair", max(a.At, b.At), tallyOf(a, b))
						}
					}
				}
				if alone {
					emit("alone", a.At+within.Milliseconds(), tallyOf(a))
				}
			}
			return none
		},
	})
}}
