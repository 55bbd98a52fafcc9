//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
)

// On ordinary days a studio has no faults but those of this file, none of which may waste long jobs.
// These are cuts, which have limits of their own: every member has slots, and the Timeout is far off.

const (
	cutSlots   = 4
	cutTimeout = 10 * time.Minute

	// promptly is the longest wait of a job beside a free slot. It allows for a change of the coordinator.
	promptly = 8 * time.Second
)

// The requests. Only a review is made by the coordinator.
type (
	cutFilm struct {
		entity.Returns[bool]
		Name  string
		Takes time.Duration
	}
	reviewFilm   cutFilm
	discardedCut cutFilm // undoes either
)

// orderCut makes a call, or with Waits a step that is undone if it fails.
type orderCut struct {
	Takes          time.Duration
	Waits, Reviews bool
}

func (c orderCut) Apply(t *entity.Turn, _ *Film) error {
	request := cutFilm{Name: t.ID(), Takes: c.Takes}
	undo := func() { entity.CallStep(t, discardedCut(request)) }
	switch {
	case c.Reviews:
		_, _ = entity.CallStep(t, reviewFilm(request)).Undo(undo).Wait()
	case c.Waits:
		_, _ = entity.CallStep(t, request).Undo(undo).Wait()
	default:
		entity.Call(t, request)
	}
	return nil
}

// sendCut spares its caller the wait for the step.
type sendCut struct{ Order orderCut }

func (c sendCut) Apply(t *entity.Turn, _ *Film) error {
	entity.Send(t, t.ID(), c.Order)
	return nil
}

// cuttingRoom sees all attempts of cuts.
type cuttingRoom struct {
	*studio

	lock   sync.Mutex // guards the fields below, and those of the cuts
	cuts   map[string]*filmCut
	broken string // the member on which each attempt fails
}

type filmCut struct {
	name     string
	ordered  time.Time // when its command was durable
	attempts []*cutAttempt
	hasEnded bool // with a result, or its undoing
}

type cutAttempt struct {
	ctx      context.Context
	by       *process
	began    time.Time
	returned bool
}

func (a *cutAttempt) isLive() bool { return !a.returned && a.ctx.Err() == nil && a.by.ctx.Err() == nil }

func (r *cuttingRoom) parts(p *process) []entity.Part {
	work := func(ctx context.Context, _ string, c cutFilm) (bool, error) { return true, r.work(ctx, p, c) }
	review := func(ctx context.Context, id string, c reviewFilm) (bool, error) { return work(ctx, id, cutFilm(c)) }
	parts := []entity.Part{
		entity.Applies[orderCut](), entity.Applies[sendCut](), entity.Calls(r.discard, entity.CallLimits{}),
		entity.Calls(review, entity.CallLimits{Timeout: cutTimeout}),
	}
	limits := entity.CallLimits{Timeout: cutTimeout, AcrossVersions: r.shared.AcrossVersions}
	if r.ordinary {
		limits.PerMember = new(cutSlots)
	}
	return append(parts, entity.Calls(work, limits))
}

// locked runs a function under the lock.
func (r *cuttingRoom) locked(do func()) {
	r.lock.Lock()
	defer r.lock.Unlock()
	do()
}

func (r *cuttingRoom) work(ctx context.Context, p *process, c cutFilm) (err error) {
	a := &cutAttempt{ctx: ctx, by: p, began: time.Now()}
	p.tracef("begins the cut %s", c.Name)
	r.locked(func() {
		r.cuts[c.Name].attempts = append(r.cuts[c.Name].attempts, a)
		if p.id == r.broken {
			err = errors.New("no space left on device")
		}
	})
	if err == nil {
		select {
		case <-time.After(c.Takes):
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	r.locked(func() {
		r.cuts[c.Name].hasEnded = r.cuts[c.Name].hasEnded || err == nil && a.isLive()
		a.returned = true
	})
	return err
}

func (r *cuttingRoom) discard(_ context.Context, _ string, c discardedCut) (bool, error) {
	r.locked(func() {
		x := r.cuts[c.Name]
		x.hasEnded = true
		if slices.ContainsFunc(x.attempts, (*cutAttempt).isLive) {
			r.trace.failf("undone while its attempt runs: the cut %s", c.Name)
		}
	})
	return true, nil
}

// order orders some cuts.
func (r *cuttingRoom) order(n int, c orderCut) (all []*filmCut) {
	for range n {
		x := &filmCut{}
		r.locked(func() {
			x.name = fmt.Sprint("c", len(r.cuts))
			r.cuts[x.name] = x
		})
		direct(r.studio, x.name, sendCut{c})
		x.ordered = time.Now()
		all = append(all, x)
	}
	return all
}

// awaitAll waits until a condition holds for each of some cuts.
func (r *cuttingRoom) awaitAll(what string, all []*filmCut, holds func(*filmCut) bool) {
	r.await(what, func() (holdsForAll bool) {
		r.locked(func() { holdsForAll = !slices.ContainsFunc(all, func(x *filmCut) bool { return !holds(x) }) })
		return holdsForAll
	})
}

func (x *filmCut) runs() bool { return slices.ContainsFunc(x.attempts, (*cutAttempt).isLive) }

// finish waits for the ends of some cuts, and then checks each.
func (r *cuttingRoom) finish(all []*filmCut, check func(*filmCut)) {
	r.awaitAll("the cuts have ended", all, func(x *filmCut) bool { return x.hasEnded })
	if r.failed() {
		return
	}
	r.locked(func() {
		for _, x := range all {
			check(x)
		}
	})
	r.insist("their outcomes are sealed", func(ctx context.Context, in *entity.Instance[studioKinds]) error {
		return in.Settle(ctx)
	})
}

// checkWait checks that an attempt has begun within some time after another.
func (r *cuttingRoom) checkWait(x *filmCut, a *cutAttempt, since time.Time, most time.Duration) {
	if waited := a.began.Sub(since); waited > most {
		r.trace.failf("the cut %s has waited beside a free slot for %v", x.name, waited)
	}
}

func (r *cuttingRoom) checkOnce(x *filmCut) {
	if len(x.attempts) > 1 {
		r.trace.failf("repeated without a failure: the cut %s, on %s", x.name, x.attempts[1].by.name)
	}
}

// passDay does one such thing.
func (r *cuttingRoom) passDay() {
	r.await("all members run", r.whole)
	oneOf(r.plan, r.breakMember, r.closeTogether, r.stopAfterRestart, r.evictAll, r.silenceBriefly, r.silenceForLong)()
}

// breakMember lets each attempt fail on one member, while the others always have a free slot.
func (r *cuttingRoom) breakMember() {
	broken := oneOf(r.plan, r.members...)
	r.count("broken members", 1)
	r.tracef("BREAK %s", broken)
	r.locked(func() { r.broken = broken })

	var all []*filmCut
	isNamed := func() bool {
		all = append(all, r.order(1, orderCut{Takes: 100 * time.Millisecond})...)
		<-time.After(500 * time.Millisecond)
		problems := fmt.Sprint(r.leader().instance().Status().Problems)
		return strings.Contains(problems, fmt.Sprintf("cutFilm its attempts fail on the members [%q]", broken))
	}
	r.await("the status names the broken member", isNamed)
	r.locked(func() { r.broken = "" })
	r.await("the member has recovered", func() bool { return !isNamed() })
	r.finish(all, func(x *filmCut) {
		if len(x.attempts) > 2 {
			r.trace.failf("the cut %s was tried again where it had failed", x.name)
		}
		r.checkWait(x, x.attempts[0], x.ordered, promptly)
	})
}

// closeTogether deploys a version on one member, and then closes all others, which have long jobs.
func (r *cuttingRoom) closeTogether() {
	version := 1
	if !r.migrates {
		version = 1 - r.version()
	}
	r.count("members that close together", 1)
	r.tracef("DEPLOY version %d", version)
	r.mu.Lock()
	for _, id := range r.members {
		r.settings[id] = settings{version: version}
	}
	r.mu.Unlock()
	first := r.processOf(r.members[0])
	first.terminate()
	<-first.done
	r.await("all members run", r.whole)

	const longCut = 25 * time.Second
	all := r.order(len(r.members), orderCut{Takes: longCut})
	r.awaitAll("the cuts have begun", all, (*filmCut).runs)
	var closes sync.WaitGroup
	for _, id := range r.members[1:] {
		p := r.processOf(id)
		closes.Go(func() { p.tracef("closed: %v", p.instance().Close(p.ctx)) })
	}
	for range 12 {
		all = append(all, r.order(1, orderCut{Takes: time.Second})...)
		<-time.After(time.Second)
	}
	closes.Wait()
	longest := promptly
	if !r.shared.AcrossVersions {
		longest += longCut // the new version takes none until the old one has closed
	}
	r.finish(all, func(x *filmCut) {
		r.checkOnce(x)
		r.checkWait(x, x.attempts[0], x.ordered, longest)
	})
}

// stopAfterRestart closes the coordinator during a step that would take minutes, and then aborts that.
func (r *cuttingRoom) stopAfterRestart() {
	r.count("stops after a restart", 1)
	all := r.order(1, orderCut{Takes: cutTimeout / 2, Reviews: true})
	r.awaitAll("the cut has begun", all, (*filmCut).runs)
	for range 1 + r.plan.draw(2) {
		p := r.leader()
		r.tracef("CLOSE %s", p.name)
		p.tracef("closed: %v", p.instance().Close(p.ctx))
		r.await("all members run", r.whole)
		<-time.After(workers.HelloWait)
	}
	direct(r.studio, all[0].name, stopStunt{})
	stopped := time.Now()
	r.finish(all, func(x *filmCut) {
		if waited := time.Since(stopped); waited > promptly {
			r.trace.failf("the stop of the cut %s has waited for %v", x.name, waited)
		}
	})
}

// evictAll kills the members in turn, while they run more long jobs than there are members.
func (r *cuttingRoom) evictAll() {
	r.count("evictions", 1)
	all := r.order(2*len(r.members), orderCut{Takes: 110 * time.Second})
	for i := range 4 {
		r.await("all members run", r.whole)
		<-time.After(4 * time.Second)
		r.kill(r.processOf(r.members[i%len(r.members)]))
	}
	killed := time.Now()
	<-time.After(time.Minute)
	r.finish(all, func(x *filmCut) { r.checkWait(x, x.attempts[len(x.attempts)-1], killed, time.Minute) })
}

// isListed reports whether the newest record names a member.
func (r *cuttingRoom) isListed(id string) bool { return newestIn(r.place).Assignment.Index(id) >= 0 }

// silenceBriefly cuts a member off until a record leaves it out. That may be the coordinator.
func (r *cuttingRoom) silenceBriefly() {
	all := r.order(len(r.members), orderCut{Takes: 30 * time.Second, Waits: r.plan.draw(2) == 0})
	r.awaitAll("the cuts have begun", all, (*filmCut).runs)
	id, began := oneOf(r.plan, r.members...), time.Now()
	r.tracef("ISOLATE %s", id)
	heal := r.net.Isolate(id)
	isWhole := func() bool { return !slices.ContainsFunc(r.members, func(id string) bool { return !r.isListed(id) }) }
	for isWhole() && time.Since(began) < 10*time.Second {
		<-time.After(50 * time.Millisecond)
	}
	leftOut := time.Now()
	r.plan.pause(r.over, time.Second)
	heal()
	r.await("all members are listed", isWhole)
	isInTime := time.Since(leftOut) < workers.Grace-2*time.Second
	r.finish(all, func(x *filmCut) {
		if isInTime {
			r.count("jobs through a short silence", 1)
			r.checkOnce(x)
		}
	})
}

// silenceForLong also cuts a member off from the store, so that it does not end its attempts by itself. These
// must be made again elsewhere, and one that is aborted must wait for the member's return.
func (r *cuttingRoom) silenceForLong() {
	r.count("long silences", 1)
	jobs := r.order(len(r.members), orderCut{Takes: 50 * time.Second})
	steps := r.order(len(r.members), orderCut{Takes: 50 * time.Second, Waits: true})
	all := slices.Concat(jobs, steps)
	r.awaitAll("the cuts have begun", all, (*filmCut).runs)

	p := r.processOf(oneOf(r.plan, r.members...))
	wasLeader := p == r.leader()
	r.tracef("ISOLATE %s, also from the store", p.name)
	heal, outage := r.net.Isolate(p.id), p.store.Add(backendtest.Rule{Err: errors.New("the network is unreachable")})
	<-time.After(workers.Grace + 2*promptly)
	r.locked(func() {
		for _, x := range jobs {
			if x.attempts[len(x.attempts)-1].by == p {
				r.trace.failf("the cut %s has waited beside a free slot for a silent member", x.name)
			}
		}
	})
	for _, x := range steps {
		direct(r.studio, x.name, stopStunt{})
	}
	<-time.After(2 * time.Second)
	p.store.Remove(outage)
	heal()
	if wasLeader { // it has left no farewell, so nobody knows where it has begun attempts
		<-time.After(cutTimeout)
	}
	r.finish(all, func(*filmCut) {})
}
