//go:build slow

package bed_test

import (
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/window"
)

// rollingSums adds keys that emit two sums with each fact, over the last hours and over the day in UTC.
var rollingSums = feature{"rolling sums", func(r *pipeline) {
	const day = 24 * time.Hour
	reach := oneOf(r.plan, 3*time.Hour, 12*time.Hour)
	part := func(t turn) window.InOrder[string, fact, recent] {
		return window.InOrder[string, fact, recent]{
			Apply: func(inner *sheaf.Turn, s *recent, f fact) error {
				t.emit("sums", f.At, tally{s.Today.Add(inner, window.Tumbling(day), 1), s.Lately.Add(inner, window.Sliding(reach, time.Hour), mix(f.ID, 1))})
				inner.WakeAt(inner.Now().Add(day))
				return nil
			},
			Woken: func(inner *sheaf.Turn, _ string, _ *recent) error { inner.Delete(); return nil },
		}
	}
	r.kinds = append(r.kinds, &kind{
		name: "rolling", untied: true,
		update: func(t turn, s *holding, f fact) error { return part(t).Update(t.Turn, &s.Rolling, f) },
		wake:   func(t turn, s *holding) error { return part(t).Wake(t.Turn, t.key(), &s.Rolling) },
		plain: func(facts []fact, emit func(string, int64, tally)) (none tally) {
			for i, f := range facts {
				var sums tally
				for _, earlier := range facts[:i+1] {
					if earlier.time().Truncate(day).Equal(f.time().Truncate(day)) {
						sums.Count++
					}
					if f.time().Truncate(time.Hour).Sub(earlier.time().Truncate(time.Hour)) < reach {
						sums.Sum += mix(earlier.ID, 1)
					}
				}
				emit("sums", f.At, sums)
			}
			return none
		},
	})
}}

type recent struct{ Today, Lately window.Rolling[uint64] }
