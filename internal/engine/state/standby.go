package state

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/base/idleclock"
	"github.com/sheaf-go/sheaf/internal/engine/cluster"
)

const (
	standbyEvery = time.Second // time between two updates of the standby
	keepStandby  = "keep the standby up to date"

	// standbyTries is how many updates must fail in a row for a problem. One may fail because its record
	// was collected meanwhile.
	standbyTries = 3
)

// StandbyLoop keeps the slices loaded that this member would inherit. They are only ever read from sealed
// epochs, and a restore continues them to its record. So a stale one costs time, and never a wrong state.
func (s *Restorer) StandbyLoop() {
	for ctx := s.process.Context(); ctx.Err() == nil; {
		s.standBy(s.heir.Inheritance())
	}
}

// standBy returns when the list is replaced.
func (s *Restorer) standBy(list *cluster.Inheritance) {
	ctx, problems := list.Valid, s.process.Problems()
	defer problems.Forget(keepStandby)
	if len(list.Vnodes) == 0 {
		problems.Fine(fitStandby)
		<-ctx.Done()
		return
	}
	if len(list.Urgent) > 0 && s.process.Started() && s.makeRoom(list) {
		s.loadUrgent(list)
	}

	// The first pause leaves the store and the processor to the failover that may have changed the list.
	retry := backoff.Backoff{First: standbyEvery, Most: time.Minute}
	var failures int
	for due := time.Now(); backoff.Pause(ctx, standbyEvery) == nil; {
		idleclock.Of(ctx).Wait(ctx)
		s.dropForMemory(list) // also while vnodes come, and while updates fail
		if _, coming := s.plans.Coming(); len(coming) > 0 || !s.process.Started() || time.Now().Before(due) {
			continue
		}
		switch err := s.updateStandby(list); {
		case errors.Is(err, context.Canceled):
		case err != nil:
			due = time.Now().Add(retry.Next())
			failures++
			if failures >= standbyTries {
				problems.Failed(kindOf(err), keepStandby, err)
			}
		default:
			failures = 0
			retry.Reset()
			problems.Fine(keepStandby)
		}
	}
}

// updateStandby brings the copies up to date, and loads as many of the others as fit.
func (s *Restorer) updateStandby(list *cluster.Inheritance) error {
	held, lacking := s.loads.split(list.Vnodes)
	if _, err := s.update(list.Valid, update{vnodes: held}); err != nil {
		return err
	}
	for part := range slices.Chunk(lacking, loadsAtOnce(list)) {
		if !roomToLoad() {
			s.reportRoom(list)
			return nil
		}
		if _, err := s.update(list.Valid, update{vnodes: part}); err != nil {
			return err
		}
	}
	s.process.Problems().Fine(fitStandby)
	return nil
}

// loadUrgent loads the vnodes whose owner seems lost. It gives up if that owner turns out to be well, but not
// if the list ends because the vnodes have come.
func (s *Restorer) loadUrgent(list *cluster.Inheritance) {
	ctx, cancel := context.WithCancel(s.process.Context())
	defer cancel()
	stop := context.AfterFunc(list.Valid, func() {
		if !s.newest.Load().Owns(list.Urgent[0]) {
			cancel()
		}
	})
	defer stop()
	_, _ = s.update(ctx, update{vnodes: list.Urgent, urgent: true}) // the restore reads what is left
}

// DescribeStandby adds the copies of the vnodes that this member would inherit to a status.
func (s *Restorer) DescribeStandby(st *api.Status) {
	vnodes := s.heir.Inheritance().Vnodes
	st.Standby.Vnodes = len(vnodes)
	s.loads.mu.Lock()
	defer s.loads.mu.Unlock()
	for _, v := range vnodes {
		x := s.loads.slices[v]
		if x == nil {
			continue
		}
		st.Standby.Loaded++
		if x.had.Epoch < st.Epoch {
			st.Standby.Epochs = max(st.Standby.Epochs, uint64(st.Epoch-x.had.Epoch))
			st.Standby.Behind = max(st.Standby.Behind, time.Since(x.at))
		}
	}
}
