//go:build slow

package bed_test

import (
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

// failingParts adds keys of which some windows or timers fail each time, after they have emitted. Each costs only itself.
var failingParts = feature{"failing parts", func(r *pipeline) {
	if r.plan.draw(2) == 0 {
		r.kinds = append(r.kinds, timerKind("failing", func(f fact) bool { return f.ID%5 == 0 }))
		return
	}
	const size = 4 * time.Hour
	fails := func(sum tally) bool { return sum.Sum%5 == 0 }
	k := windowKind("failing", window.Tumbling(size), true, slide(size, size), func(_ turn, a *aggregate) {
		emit := a.Close
		a.Close = func(t *sheaf.Turn, key string, w window.Span, sum tally) {
			if emit(t, key, w, sum); fails(sum) {
				panic(errRefused)
			}
		}
	})
	closes := k.plain
	k.plain = func(facts []fact, emit func(string, int64, tally)) tally {
		return closes(facts, func(what string, end int64, sum tally) {
			if fails(sum) {
				what = failure
			}
			emit(what, end, sum)
		})
	}
	r.kinds = append(r.kinds, k)
}}
