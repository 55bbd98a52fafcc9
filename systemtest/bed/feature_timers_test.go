//go:build slow

package bed_test

import (
	"fmt"
	"time"
)

// timers adds keys that set a named timer for each fact.
var timers = feature{"timers", func(r *pipeline) { r.kinds = append(r.kinds, timerKind("timers", func(fact) bool { return false })) }}

// timerKind returns a kind of keys with timers, of which some may fail: by an error, or by panics.
func timerKind(name string, fails func(fact) bool) *kind {
	dueAt := func(f fact) int64 { return f.At + int64(f.ID%7)*time.Hour.Milliseconds() }
	return &kind{
		name: name,
		update: func(t turn, s *holding, f fact) error {
			s.Timers.Set(t.Turn, fmt.Sprint(f.ID, " ", dueAt(f)), time.UnixMilli(dueAt(f)))
			if fails(f) { // a wake-up that returns an error cannot delete its key
				s.Timers.Set(t.Turn, fmt.Sprint("0 0 ", f.ID), time.UnixMilli(dueAt(f)+1))
			}
			return nil
		},
		wake: func(t turn, s *holding) error {
			for name := range s.Timers.Due(t.Turn) {
				var f fact
				if _, err := fmt.Sscan(name, &f.ID, &f.At); err != nil {
					return err
				}
				if f.ID == 0 {
					continue
				}
				switch t.emit("due", f.At, tallyOf(f)); {
				case fails(f) && f.ID%2 == 0:
					panic(errRefused)
				case fails(f):
					return errRefused
				}
			}
			if len(s.Timers) == 0 {
				t.Delete()
			}
			return nil
		},
		plain: func(facts []fact, emit func(string, int64, tally)) (none tally) {
			for _, f := range facts {
				if fails(f) {
					emit(failure, 0, none)
				} else {
					emit("due", dueAt(f), tallyOf(f))
				}
			}
			return none
		},
	}
}
