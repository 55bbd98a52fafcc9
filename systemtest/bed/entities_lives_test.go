//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// Tenancy is an errand in which a shared account, the landlord, deletes an account that has timers
// and has sent a credit, and perhaps creates it again. What the first life has sent or delayed to
// others, and its call, go out. Nothing of it reaches the second: no timer, result or refusal.
type Tenancy struct {
	Revised
	N         uint64
	Landlord  string
	Succeeded bool // the id gets a second life
}

type (
	moveIn     struct{ Tenancy }
	evict      struct{ Tenancy }
	moveOut    struct{ Tenancy }
	succeed    struct{ Tenancy }
	deregister struct{ Tenancy } // is the request of a call
)

// lifeParts returns the parts of a release with a revision.
func lifeParts(w *warden, service *registry, own Revised) []entity.Part {
	call := func(ctx context.Context, _ string, c deregister) (bool, error) { return service.take(ctx, own, c) }
	return []entity.Part{
		entity.Applies[moveIn](), entity.Applies[evict](), entity.Applies[moveOut](), entity.Applies[succeed](),
		watchedCalls(w, deregisterType, call, entity.CallLimits{Timeout: time.Second}),
	}
}

func drawMoveIn(d *dice, n uint64) moveIn {
	return moveIn{Tenancy{N: n, Landlord: fmt.Sprint(drawAccount(d)), Succeeded: d.draw(3) > 0}}
}

func (x Tenancy) id() string { return fmt.Sprint("tenant ", x.N) }

// rent is a payment that the landlord takes.
func (x Tenancy) rent() Payment { return Payment{Revised: x.Revised, N: x.N} }

// bribe is one that it refuses.
func (x Tenancy) bribe() credit {
	return credit{Payment{Revised: x.Revised, N: x.N, Flaw: Flaw{Regrets: true}}}
}

func (c moveIn) event(r Revised) entity.Event {
	c.Revised = r
	return entity.Telling[Account](c.id(), c)
}

func (c moveIn) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	a.Cents = 1000
	entity.SendAfter(t, 24*time.Hour, t.ID(), credit{c.rent()})
	entity.SendAfter(t, time.Second, c.Landlord, credit{c.rent()})
	entity.Send(t, c.Landlord, evict(c))
	entity.Send(t, c.Landlord, c.bribe()) // its refusal follows what evict sends
	return nil
}

func (c evict) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	entity.Send(t, c.id(), moveOut(c))
	if c.Succeeded {
		entity.Send(t, c.id(), succeed(c))
	}
	return nil
}

func (c moveOut) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	entity.SendAfter(t, 100*time.Millisecond, t.ID(), credit{c.rent()})
	entity.Call(t, deregister(c))
	t.Delete()
	return nil
}

func (c succeed) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	entity.Send(t, c.Landlord, c.bribe())
	return nil
}

func (deregister) Done(t *entity.Turn, _ *Account, _ bool, _ error) {
	note(t, "the result of a call has outlived its entity")
}

func (c moveIn) plain(b *books) {
	b.turn(c.Landlord)
	b.pay(c.Landlord, c.rent())
	b.reject(c.Landlord, "credit", c.N)
	b.deregistered = append(b.deregistered, c.N)
	if c.Succeeded {
		b.turn(c.id())
		b.refund(c.id(), c.N)
	}
}

// registry is the service that an account calls in its last turn. The first try of each call fails.
type registry struct {
	w     *world
	mu    sync.Mutex     // guards tries
	tries map[uint64]int // by errand
}

func newRegistry(w *world) *registry { return &registry{w: w, tries: map[uint64]int{}} }

// take is a try of a release with a revision.
func (r *registry) take(ctx context.Context, release Revised, c deregister) (bool, error) {
	if c.Revised != release {
		r.w.trace.failf("a release of revision %d makes the call %+v", release.Revision, c)
	}
	r.w.pause(ctx, 100*time.Millisecond)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.tries[c.N]++
	if r.tries[c.N] == 1 {
		return false, errSink
	}
	return true, nil
}

// check returns an error unless the calls of some errands have succeeded.
func (r *registry) check(errands []uint64) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range errands {
		if r.tries[n] < 2 {
			return fmt.Errorf("the call of the deleted tenant %d has had %d tries", n, r.tries[n])
		}
	}
	return nil
}
