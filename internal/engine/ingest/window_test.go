package ingest

import (
	"testing"
	"testing/synctest"
	"time"
)

// runRounds sends whole windows of events that each take some time, and returns how long the last
// one was in flight.
func runRounds(w *window, callersWait bool, each time.Duration) (took time.Duration) {
	for range 20 {
		w.adjust(callersWait, time.Now())
		events := w.events
		w.recordIfFull(events)
		sent := w.send(events)
		took = time.Duration(events) * each
		<-time.After(took)
		w.finish(sent, events)
	}
	return took
}

func TestWindowHoldsEventsForATime(t *testing.T) {
	const heavy, light = 20 * time.Microsecond, 200 * time.Nanosecond
	synctest.Test(t, func(t *testing.T) {
		w := &window{events: firstWindow}
		// Each row begins with the window that the one before has left.
		for _, row := range []struct {
			name        string
			callersWait bool
			each, want  time.Duration
		}{
			{"heavy events beside callers", true, heavy, 50 * time.Millisecond},
			{"light events beside callers", true, light, 100 * time.Millisecond},
			{"events that turn heavy", true, heavy, 50 * time.Millisecond},
			{"light events alone", false, light, 500 * time.Millisecond},
			{"heavy events alone", false, heavy / 2, 500 * time.Millisecond},
			{"a caller comes to heavy events", true, heavy / 2, 50 * time.Millisecond},
		} {
			took := runRounds(w, row.callersWait, row.each)
			if (took - row.want).Abs() > time.Millisecond {
				t.Errorf("%s: in flight for %v, want %v", row.name, took, row.want)
			}
		}
	})
}
