package entity

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/base/reason"
	"github.com/sheaf-go/sheaf/internal/base/steer"
	"github.com/sheaf-go/sheaf/internal/calls"
	"github.com/sheaf-go/sheaf/internal/pending"
)

// courier gives entities the outcomes of their calls, again and again until each is durable. An
// entity takes only the first. It outlives a term: work that was done is not done again without need.
type courier struct {
	ctx  context.Context
	site *site
	open func(context.Context) (*sheaf.Producer[string, Event], error)

	opening  chan struct{} // holds a value while a goroutine uses the field producer
	producer *sheaf.Producer[string, Event]
	unsealed chan struct{} // holds a value if an outcome may be only in the journal

	mu      sync.Mutex // guards the fields below
	waiting []parcel   // their schedulers bound them
	rounds  int        // goroutines that deliver
}

// parcel is the outcome of a call on its way.
type parcel struct {
	event Event
	of    *scheduler
	call  *calls.Call
	bytes int
}

// Each round waits for an epoch. Several are under way, so that an outcome need not wait for the
// round before.
const (
	mostRounds = 16
	roundSize  = 4096
)

func newCourier(
	ctx context.Context, at *site, open func(context.Context) (*sheaf.Producer[string, Event], error),
	seal func(context.Context) error,
) *courier {
	c := &courier{ctx: ctx, site: at, open: open, opening: make(chan struct{}, 1), unsealed: make(chan struct{}, 1)}
	at.all.Go(func() { c.sealLoop(seal) })
	return c
}

// sealLoop asks for an epoch after outcomes. A journal only notes them, and watchers would wait.
func (c *courier) sealLoop(seal func(context.Context) error) {
	for {
		select {
		case <-c.unsealed:
			_ = seal(c.ctx) // the status says why no epoch comes
		case <-c.ctx.Done():
			return
		}
	}
}

func (c *courier) add(p parcel) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.waiting = append(c.waiting, p)
	if c.rounds < mostRounds && (len(c.waiting) == 1 || len(c.waiting)%roundSize == 1) && c.ctx.Err() == nil {
		c.rounds++
		c.site.all.Go(c.deliverAll)
	}
}

// idle reports whether all outcomes are durable.
func (c *courier) idle() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rounds == 0
}

// next returns the parcels of a round. If there are none, the round's goroutine must end.
func (c *courier) next() (all []parcel) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := min(len(c.waiting), roundSize)
	all, c.waiting = c.waiting[:n:n], c.waiting[n:]
	if len(c.waiting) == 0 {
		c.waiting = nil
	}
	if n == 0 {
		c.rounds--
	}
	return all
}

// giveOutcomes names the problem of a courier.
const giveOutcomes = "give entities the outcomes of their calls"

func (c *courier) deliverAll() {
	for left := c.next(); len(left) > 0; left = c.next() {
		for pauses, failures := backoff.ForIO(), 0; ; failures++ {
			var err error
			left, err = c.deliver(left)
			if failures > 0 && c.ctx.Err() == nil { // a lost answer is no problem yet
				c.site.note(api.ProblemCall, giveOutcomes, err)
			}
			if err == nil || pauses.Wait(c.ctx) != nil {
				break
			}
		}
	}
}

// deliver tries once, and returns the parcels that may not have arrived, with the reason for one of them.
func (c *courier) deliver(all []parcel) (left []parcel, err error) {
	p, err := c.producerAfter(nil)
	if err != nil {
		return all, err
	}
	events := make([]Event, len(all))
	for i := range all {
		events[i] = all[i].event
	}
	arrived := map[*scheduler][]parcel{}
	for i, o := range sheaf.AskAll[sheaf.Ignored](c.ctx, p, sheaf.Once{}, events) {
		if o.Err == nil {
			arrived[all[i].of] = append(arrived[all[i].of], all[i])
		} else {
			left, err = append(left, all[i]), fmt.Errorf("%v: %w", events[i], o.Err)
		}
	}
	c.renewAfter(p, err)
	select {
	case c.unsealed <- struct{}{}:
	default:
	}
	for s, parcels := range arrived {
		s.delivered(parcels)
	}
	return left, err
}

// order gives an entity an operator's order, once.
func (c *courier) order(ctx context.Context, o steer.Order) error {
	e := &encoded{Head: pending.Head{Form: pending.Drop}, name: o.Item}
	if o.Failure != "" {
		e.Head = pending.Head{Form: pending.Fail, Failure: &reason.Error{Text: o.Failure}}
	}
	p, err := c.producerAfter(nil)
	if err != nil {
		return err
	}
	_, err = sheaf.AskOnce[sheaf.Ignored](ctx, p, sheaf.Once{ID: o.ID, Keep: 7 * 24 * time.Hour}, Event{o.Key, e})
	c.renewAfter(p, err)
	return err
}

// retry tells an entity to try a command that waits. If a crash loses that, the next term repeats it.
func (c *courier) retry(ctx context.Context, key, item string) error {
	p, err := c.producerAfter(nil)
	if err != nil {
		return err
	}
	_, err = p.Send(ctx, Event{key, &encoded{Head: pending.Head{Form: pending.Retry}, name: item}})
	c.renewAfter(p, err)
	return err
}

// renewAfter opens the producer again if an error says that its name was reclaimed.
func (c *courier) renewAfter(p *sheaf.Producer[string, Event], err error) {
	if errors.Is(err, sheaf.ErrFenced) {
		_, _ = c.producerAfter(p) // the next try reports a failure
	}
}

// producerAfter returns the producer, which it opens if there is none, or if that is the given one.
func (c *courier) producerAfter(stale *sheaf.Producer[string, Event]) (_ *sheaf.Producer[string, Event], err error) {
	select {
	case c.opening <- struct{}{}:
		defer func() { <-c.opening }()
	case <-c.ctx.Done():
		return nil, c.ctx.Err()
	}
	if c.producer == nil || c.producer == stale {
		c.producer, err = c.open(c.ctx)
	}
	return c.producer, err
}
