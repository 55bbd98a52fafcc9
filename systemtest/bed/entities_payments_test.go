//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// payments is the service that orders call. Its receipts and refusals are the ids of the calls.
// An order follows from an event of a source, so its call has one id, also after going back.
type payments struct {
	w        *world
	mu       sync.Mutex        // guards the fields below
	orders   map[string]uint64 // by the id of the call
	ids      map[uint64]string // by order
	requests map[callIn]charge
	taken    map[charge]bool
	tries    map[string]int
}

// callIn names a call between two times that its app has gone back.
type callIn struct {
	id      string
	returns int32
}

// chargeFunc is the function of the calls of orders.
type chargeFunc func(ctx context.Context, id string, c charge) (string, error)

func newPayments(w *world) *payments {
	return &payments{
		w: w, orders: map[string]uint64{}, ids: map[uint64]string{},
		requests: map[callIn]charge{}, taken: map[charge]bool{}, tries: map[string]int{},
	}
}

// client returns the function for a process whose app has gone back so often.
func (p *payments) client(returns int32) chargeFunc {
	return func(ctx context.Context, id string, c charge) (string, error) {
		p.checkID(callIn{id, returns}, c)
		return p.charge(ctx, id, c)
	}
}

// checkID checks that ids and orders belong together. Only going back may change a request.
func (p *payments) checkID(call callIn, c charge) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if order, known := p.orders[call.id]; known && order != c.N {
		p.w.trace.failf("the calls of the orders %d and %d have the id %s", order, c.N, call.id)
	}
	if id, known := p.ids[c.N]; known && id != call.id {
		p.w.trace.failf("the call of order %d has the ids %s and %s", c.N, id, call.id)
	}
	if first, known := p.requests[call]; known && first != c {
		p.w.trace.failf("the calls %+v and %+v have the id %s", first, c, call.id)
	}
	p.orders[call.id] = c.N
	p.ids[c.N] = call.id
	p.requests[call] = c
}

func (p *payments) charge(ctx context.Context, id string, c charge) (string, error) {
	const fails, hangs, loses, panics, outcomes = 0, 1, 2, 3, 10
	p.w.pause(ctx, 100*time.Millisecond)
	p.mu.Lock()
	outcome := p.w.draw(outcomes)
	p.tries[id]++
	if p.tries[id] > 2 {
		outcome = outcomes
	}
	if outcome != fails {
		p.taken[c] = true
	}
	p.mu.Unlock()
	switch outcome {
	case hangs:
		<-ctx.Done()
		return "", ctx.Err()
	case fails, loses:
		return "", errSink
	case panics:
		panic("injected")
	}
	if c.declined() {
		return "", entity.Final(errors.New(id))
	}
	return id, nil
}

// check returns an error unless an order has the receipt of its own call.
func (p *payments) check(want charge, receipt string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.taken[want] || p.ids[want.N] != receipt {
		return fmt.Errorf("the call %+v has the receipt %s, want %s; taken: %v",
			want, receipt, p.ids[want.N], p.taken[want])
	}
	return nil
}
