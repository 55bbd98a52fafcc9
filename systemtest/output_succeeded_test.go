//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// cutSink is the way of one process to a shared sink.
type cutSink struct {
	*memory
	cut   atomic.Bool
	asked atomic.Bool // Resume has reached the sink
}

func (s *cutSink) Resume(ctx context.Context, output string) (sheaf.MessagePosition, error) {
	if s.cut.Load() {
		return sheaf.MessagePosition{}, errors.New("no route to the sink")
	}
	s.asked.Store(true)
	return s.memory.Resume(ctx, output)
}

// A coordinator that has not heard of its successor finds the sink ahead. If it blamed the store, its
// advice would delete sound messages.
func TestSinkThatASuccessorHasFedIsNotToBeSetBack(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink := &memory{}
		way := &cutSink{memory: sink}
		way.cut.Store(true)
		old := s.open(small(), announcing(way))
		wantAnswer(t, producer(t, old, "p"), event{Key: "a", Add: 1}, 1)

		// Its store hangs, and a successor passes a later epoch.
		s.faults.Add(backendtest.Rule{Hold: true})
		s.faults = backendtest.NewFaults(s.objects, 1)
		next := s.open(small(), announcing(sink))
		wantAnswer(t, producer(t, next, "p"), event{Key: "a", Add: 1}, 2)
		sink.want(t, "a 1", "a 2")

		way.cut.Store(false)
		eventually(t, "the old coordinator asks the sink", way.asked.Load)
		quiet(time.Second)
		for _, p := range old.Status().Problems {
			if _, advises := errors.AsType[*sheaf.PositionError](p.Err); advises {
				t.Errorf("the old coordinator says: %v", p.Err)
			}
		}
	})
}
