//go:build slow

package bed_test

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/lease"
)

// fork runs a fork of one app beside it.
var fork = operation{"fork", func(s *stage) {
	var copied backend.Objects
	var done lifecycle.Outcome
	s.copyStore("fork", func(ctx context.Context, from lifecycle.Origin) (err error) {
		copied = s.newObjects()
		done, err = lifecycle.Fork(ctx, from, copied, "", nil)
		return err
	})
	s.checkPaused(copied)
	s.runBeside(copied, done)
	s.r.used("fork")
}}

// trialRestore restores a backup of one app elsewhere, and runs that copy beside it.
var trialRestore = operation{"trial restore", func(s *stage) {
	from, copied := s.someBackup(), s.newObjects()
	if s.failed() {
		return
	}
	done, err := lifecycle.Restore(context.Background(), from.archive, copied, lifecycle.RestoreOptions{Point: from.number})
	if err != nil {
		s.failf("restore of %s for a trial: %v", s.name, err)
	}
	s.runBeside(copied, done)
	s.r.used("trial restore")
}}

// trialTime is longer than a trial needs to find the members.
const trialTime = 3 * time.Second

// runBeside runs a trial on a copy of the store, with the app's configuration: the same ids, seeds, sources and feed. Only its addresses and its
// sinks are its own. No fault lasts meanwhile, so the real members must stay and seal.
func (s *stage) runBeside(copied backend.Objects, done lifecycle.Outcome) {
	s.mend()
	s.net.Disturb(s.delay, 0)
	defer s.net.Disturb(s.delay, s.loss)
	if s.local != nil {
		s.local.calm.Store(true)
		defer s.local.calm.Store(false)
	}
	<-time.After(time.Second) // a fault that has just ended may still put a member out
	s.outlastStolenLease()
	var members []*process
	s.r.attend("every member seals", func() bool {
		members = s.opened()
		if slices.ContainsFunc(members, distrustsStore) {
			return false
		}
		return s.whole() && !slices.ContainsFunc(members, func(p *process) bool { return flush(p) != nil }) && slices.Equal(members, s.opened())
	})
	if s.failed() {
		return
	}
	trial := s.trialOn(copied, done.Vnodes)
	var running sync.WaitGroup
	for _, id := range s.members {
		running.Go(trial.next(id).run)
	}
	s.r.change(func() { s.r.released = min(s.r.released+10, 100) })
	<-time.After(trialTime)
	for _, p := range members {
		if err := flush(p); err != nil {
			s.failf("%s beside a trial: %v", p.name, err)
		} else if st := p.instance().Status(); len(st.Members) != len(members) {
			s.failf("%s beside a trial has the members %v", p.name, st.Members)
		}
	}
	trial.stopAll((*process).crash)
	running.Wait()
}

// outlastStolenLease waits until a process has noticed that a second writer has taken its lease. Until then it seals,
// and only afterwards does it stop to take the lease back.
func (s *stage) outlastStolenLease() {
	hadRival := func(p *process) bool { return p.hadRival.Load() }
	if s.bucket != nil && s.bucket.isBound && slices.ContainsFunc(s.opened(), hadRival) {
		<-time.After(lease.Term)
	}
}

// distrustsStore reports whether a process holds that some member cannot use the store. That verdict
// outlasts its cause by two seconds, in which the member may still be left out.
func distrustsStore(p *process) bool {
	return slices.ContainsFunc(p.instance().Status().Problems, func(x sheaf.Problem) bool {
		return strings.Contains(x.Err.Error(), "cannot use the store")
	})
}

// flush shows that a process can read, and that its cluster writes records.
func flush(p *process) error {
	ctx, cancel := context.WithTimeout(p.ctx, swift)
	defer cancel()
	return p.program.(staff).probe(ctx)
}

func probe[E, S any](ctx context.Context, in *sheaf.Instance[string, E, S], member string) error {
	producer, err := in.Producer(ctx, "probe-"+member)
	if err == nil {
		_, _, err = in.Get(ctx, tallies.name+"/0")
	}
	if err != nil {
		return err
	}
	return producer.Close(ctx)
}

func (s *stage) trialOn(copied backend.Objects, vnodes int) *stage {
	s.mu.Lock()
	defer s.mu.Unlock()
	trial := &stage{
		r: s.r, name: s.name, trial: true, settings: s.settings, rows: &database[row]{w: s.world}, letters: &database[sheaf.DeadLetter[fact]]{w: s.world},
		cluster: &cluster{
			world: s.world, label: "trial-", follows: s.follows, elastic: s.elastic, members: s.members, port: s.port + 1000, vnodes: vnodes,
			base: s.base, limits: s.limits, latency: s.latency, place: newPlace(copied), net: s.net, roster: s.roster,
			starts: map[string]int{}, current: map[string]*process{},
		},
	}
	if s.local != nil {
		trial.goLocal()
	}
	trial.program = trial.newJob
	return trial
}
