//go:build slow

package systemtest_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// TestVnodeMayRestartWhileItsSegmentIsWritten: a vnode has captured, and panics while the segment is written. Its next activation captures
// for the same attempt. The record must still name what the segment holds (I2).
func TestVnodeMayRestartWhileItsSegmentIsWritten(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		app := tallies()
		var panicked atomic.Bool
		app.Update = func(turn *sheaf.Turn, sum *int64, e event) error {
			if e.Do == explode && !panicked.Swap(true) {
				panic("once")
			}
			*sum += e.Add
			return nil
		}
		in := s.open(small(), app)
		p, r := producer(t, in, "p"), resumable(t, in, "r")
		held := s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Hold: true, Times: 1})
		others := s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Hold: true})
		push(t, r, 1, 100)
		<-held.Arrived()
		send(t, p, event{Key: "key 1", Add: 1, Do: explode})
		eventually(t, "the vnode has panicked", panicked.Load)
		quiet(time.Second) // it captures again
		held.Release()
		quiet(time.Second)
		others.Release()
		flush(t, r)
		flush(t, p)
		want := live(t, in)
		s.crash(in)
		verify(t, s.objects)
		wantTallies(t, "opened again", live(t, s.open(small(), tallies())), want)
	})
}
