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
type payments struct {
	w     *world
	mu    sync.Mutex // guards the fields below
	calls map[string]charge
	tries map[string]int
}

func newPayments(w *world) *payments {
	return &payments{w: w, calls: map[string]charge{}, tries: map[string]int{}}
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
	if first, known := p.calls[id]; known && first != c {
		p.w.trace.failf("the calls %+v and %+v have the id %s", first, c, id)
	}
	if outcome != fails {
		p.calls[id] = c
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

// check returns an error unless an order has the receipt of its own call. Only going back may have
// given it further calls.
func (p *payments) check(want charge, receipt string, returns int) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	ids := 0
	for id, c := range p.calls {
		if c == want && id != receipt {
			return fmt.Errorf("the call %+v has the ids %s and %s", c, id, receipt)
		}
		if c.N == want.N {
			ids++
		}
	}
	if p.calls[receipt] != want || ids > 1+returns {
		return fmt.Errorf("order %d has made %d calls, and has the receipt of %+v for %+v",
			want.N, ids, p.calls[receipt], want)
	}
	return nil
}
