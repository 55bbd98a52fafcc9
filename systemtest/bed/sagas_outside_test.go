//go:build slow

package bed_test

import (
	"context"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// outside stands for the services that deals call. It keeps books by the ids of the calls, and
// never goes back. It also checks each try as that arrives.
type outside struct {
	m *market

	mu         sync.Mutex // guards the fields below, and the bookings
	byID       map[string]*booking
	ids        map[effect]string
	turnedBack map[int]time.Time // by deal: when it was first seen sealed as being undone
	lapses     int               // counts the events after which tries may be forgotten
}

// booking is the page of one id in the books.
type booking struct {
	of                *effect // nil before the first try
	charged, refunded int
	closed            bool // it was undone or barred, so a later try is refused
	hopeless          bool // only an operator ends its call
	ordered           bool // an operator has tried to

	// The store has gone back to before the call, or to before the decision to undo it.
	forgotten, undoingForgotten bool

	retries  int // that an operator has asked for, and that have not cut a pause short yet
	troubles int
	running  map[*process]int
	failed   failedTry // the last
}

type failedTry struct {
	number, lapses int
	at             time.Time
}

const (
	retryPause  = 400 * time.Millisecond // that a service asks for
	cancelSlack = time.Second            // in which a sealed cancel reaches the scheduler of a calm market
)

func newOutside(m *market) *outside {
	return &outside{m: m, byID: map[string]*booking{}, ids: map[effect]string{}, turnedBack: map[int]time.Time{}}
}

// locked calls a function with the page of an id.
func (o *outside) locked(id string, use func(*booking)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byID[id] == nil {
		o.byID[id] = &booking{running: map[*process]int{}}
	}
	use(o.byID[id])
}

// book is a try of the call of a step.
func (o *outside) book(ctx context.Context, p *process, id string, at effect, seen Price) (err error) {
	if p.ctx.Err() != nil {
		return errSink // it has crashed
	}
	p.tracef("try %d of %v, %s", entity.Try(ctx), at, id)
	o.m.checkPrice(at, seen)
	this := failedTry{number: entity.Try(ctx)}
	o.locked(id, func(b *booking) {
		o.identify(b, id, at)
		o.checkTry(b, this.number)
		this.lapses = o.lapses
		b.running[p]++
	})
	if o.m.hitchOf(at) == dawdles {
		o.m.pause(p.ctx, 2*tryTimeout)
	} else {
		o.m.pause(ctx, 100*time.Millisecond)
	}
	o.locked(id, func(b *booking) {
		b.running[p]--
		if p.ctx.Err() != nil {
			err = errSink
			return
		}
		err = o.charge(b)
		if o.m.hitchOf(at) == neverAnswers && !b.closed && ctx.Err() == nil {
			this.at = time.Now()
			b.failed = this
		}
	})
	return err
}

// identify checks that steps and ids match one to one. It needs the lock, as do the next three.
func (o *outside) identify(b *booking, id string, at effect) {
	if first, known := o.ids[at]; known && first != id {
		o.m.trace.failf("%v has the ids %s and %s", at, first, id)
	}
	if b.of != nil && *b.of != at {
		o.m.trace.failf("%v and %v share the id %s", *b.of, at, id)
	}
	o.ids[at] = id
	b.of = &at
}

func (o *outside) checkTry(b *booking, number int) {
	if !o.m.calm {
		return
	}
	if since, is := o.turnedBack[b.of.deal]; is && time.Since(since) > cancelSlack {
		o.m.trace.failf("a try begins after a cancel: %v, %v later", b.of, time.Since(since))
	}
	// Members that close together may be unable to seal what the coordinator knows.
	if len(o.m.members) > 1 || b.failed.lapses != o.lapses {
		return
	}
	pause := time.Since(b.failed.at)
	early := pause < retryPause-time.Millisecond
	if early && b.retries > 0 {
		b.retries--
		early = false
	}
	if number <= b.failed.number || early {
		o.m.trace.failf("tries are forgotten: try %d of %v follows try %d after %v", number, b.of, b.failed.number, pause)
	}
}

func (o *outside) charge(b *booking) error {
	step := o.m.deals[b.of.deal].steps[b.of.step]
	b.forgotten = false
	switch h := o.m.hitchOf(*b.of); {
	case b.closed || h == refuses:
		b.hopeless = step.insists
		return entity.Final(errRefused)
	case h == neverAnswers:
		b.hopeless = !step.givesUp
		if !step.permanent {
			b.charged = b.of.cents()
		}
		return entity.RetryAfter(errBusy, retryPause)
	}
	return o.withLuck(b, func() { b.charged = b.of.cents() })
}

// withLuck does some work. Twice for a booking, the request or the response may be lost.
func (o *outside) withLuck(b *booking, work func()) error {
	if b.troubles == 2 || o.m.draw(5) > 0 {
		work()
		return nil
	}
	b.troubles++
	if o.m.draw(2) == 0 {
		work()
	}
	return errSink
}

// refund is a try of the call that undoes a step. It pays what the saga says, if that has the result.
func (o *outside) refund(ctx context.Context, p *process, id, undone string, at effect, seen Price) (err error) {
	if p.ctx.Err() != nil {
		return errSink
	}
	p.tracef("try %d to undo %v, with %+v", entity.Try(ctx), at, seen)
	if o.m.hitchOf(at) == neverUndoes {
		o.locked(id, func(b *booking) { b.hopeless = true })
		return entity.Final(errRefused)
	}
	o.locked(undone, func(b *booking) {
		o.identify(b, undone, at)
		if o.m.calm && b.running[p] > 0 && !b.ordered {
			o.m.trace.failf("an undoing overtakes a try: %v", at)
		}
		err = o.withLuck(b, func() {
			b.closed = true
			b.undoingForgotten = false
			b.refunded = b.charged
			if seen.Results&(1<<at.step) != 0 {
				b.refunded = seen.Cents
			}
		})
	})
	o.m.pause(ctx, 100*time.Millisecond)
	return err
}

// bookingOf returns a copy of the page of a step.
func (o *outside) bookingOf(at effect) booking {
	o.mu.Lock()
	defer o.mu.Unlock()
	if id, known := o.ids[at]; known {
		return *o.byID[id]
	}
	return booking{}
}

func (o *outside) recordTurnedBack(d *deal) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if _, known := o.turnedBack[d.n]; !known {
		o.turnedBack[d.n] = time.Now()
	}
}

// recordLapse follows a crash, before the next process starts.
func (o *outside) recordLapse() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lapses++
}

// recordReturn marks what a store no longer knows after it has gone back.
func (o *outside) recordReturn(sealed *sealedMarket) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lapses++
	clear(o.turnedBack)
	for at, id := range o.ids {
		d, b := o.m.deals[at.deal], o.byID[id]
		if root := sealed.sagaOf(d.root()); root != nil && root.Ended() {
			continue
		}
		b.forgotten = !sealed.hasBegun(d, at.step)
		b.undoingForgotten = b.closed
	}
}
