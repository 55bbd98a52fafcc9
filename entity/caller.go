package entity

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// caller makes the calls of the entities of one instance, while that coordinates.
type caller[U any] struct {
	list    *listing
	slots   map[*outside]chan struct{} // holds a value for each try in progress
	ctx     context.Context
	stop    context.CancelFunc
	started chan struct{} // closed once in, name and failing are set
	ended   chan struct{}
	in      *Instance[U]
	name    string // of the member
	failing *failing
	all     sync.WaitGroup

	opening chan struct{} // holds a value while a goroutine opens results
	results atomic.Pointer[sheaf.Producer[string, Event]]

	mu      sync.Mutex          // guards the fields below, and the first addition to all
	running agenda              // the calls until their result is sealed
	trying  map[*Pending]string // the keys of the calls whose functions run
}

func newCaller[U any](list *listing) *caller[U] {
	c := &caller[U]{list: list, slots: map[*outside]chan struct{}{}, started: make(chan struct{}), ended: make(chan struct{}), running: newAgenda()}
	c.opening, c.trying = make(chan struct{}, 1), map[*Pending]string{}
	c.ctx, c.stop = context.WithCancel(context.Background())
	for _, x := range list.byName {
		if x.outside != nil {
			c.slots[x.outside] = make(chan struct{}, x.outside.limits.Parallel)
		}
	}
	return c
}

// Start implements [inside.Companion].
func (c *caller[U]) Start(in *Instance[U]) {
	c.in, c.name, c.failing = in, in.Status().Member.Instance, newFailing(inside.PartsOf[State[U]](in).Note)
	close(c.started)
	go func() {
		defer close(c.ended)
		select {
		case <-in.Done():
		case <-c.ctx.Done():
		}
		c.Stop()
		c.all.Wait()
		c.failing.close()
	}()
}

// Stop implements [inside.Companion]. The calls stay pending in their entities.
func (c *caller[U]) Stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.stop()
}

// Wait implements [inside.Companion].
func (c *caller[U]) Wait(ctx context.Context) error {
	select {
	case <-c.ended:
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for p, key := range c.trying {
		return fmt.Errorf("close: call %s of entity %q has not returned, although its context has ended: %w", p.Call, key, context.Cause(ctx))
	}
	return nil
}

// take begins the calls that are not in progress.
func (c *caller[U]) take(ctx context.Context, notices []sheaf.Message[notice]) error {
	select {
	case <-c.started:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() != nil {
		return nil
	}
	byKey := map[string][]string{}
	for _, m := range notices {
		n := m.Value
		switch {
		case n.Call == "":
			c.failing.command(n, c.list.rules)
		case c.running.has(n.Call):
			c.failing.lasts(n.Call)
		case c.running.admit(n):
			byKey[n.Key] = append(byKey[n.Key], n.Call)
		}
	}
	for key, ids := range byKey {
		c.all.Go(func() { c.begin(key, ids) })
	}
	return nil
}

// begin makes the calls of an entity that are still pending. A notice may be old: a call must not be tried after its final failure.
func (c *caller[U]) begin(key string, ids []string) {
	term := c.term()
	s, _, err := c.in.Get(c.ctx, key)
	pending := map[string]Pending{}
	for _, p := range s.Pending {
		pending[p.Call] = p
	}
	for _, id := range ids {
		if p, is := pending[id]; is && err == nil {
			c.all.Go(func() { c.call(key, p, term) })
			continue
		}
		if err == nil {
			c.failing.fine(id)
		}
		c.leave(id)
	}
}

// term returns the term in which this member coordinates, as far as it knows; 0 if another one does.
func (c *caller[U]) term() uint64 {
	rec, err := inside.PartsOf[State[U]](c.in).Await(c.ctx, func(*backend.Record) bool { return true })
	if err != nil || rec.Coordinator.Instance != c.name {
		return 0
	}
	return rec.Term
}

// errDeposed ends a call that has waited beyond its term. The next coordinator may have finished it, and otherwise gets its notice.
var errDeposed = errors.New("another member has become the coordinator")

func (c *caller[U]) leave(id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.running.remove(id)
}

// call tries a call once, and gives the entity its result.
func (c *caller[U]) call(key string, p Pending, term uint64) {
	defer c.leave(p.Call)
	failed := func(err error) {
		if c.ctx.Err() == nil {
			of := subject{api.ProblemCall, "call " + partName{kindIn(key), p.Name}.String()}
			c.failing.failed(of, p.Call, fmt.Errorf("call %s of entity %q: %w", p.Call, key, err), forgetAfter)
		}
	}
	x, err := c.list.call(key, p.Name)
	if err != nil {
		failed(err)
		return
	}
	result, err := c.try(x.outside, key, p, term, failed)
	if errors.Is(err, errDeposed) {
		c.failing.fine(p.Call)
		return
	}
	if c.ctx.Err() != nil {
		return // the end of its context may be what has failed it
	}
	if _, final := errors.AsType[finalError](err); final {
		result, err = c.failure(formFailure, err), nil
	} else if after := x.outside.limits.GiveUpAfter; err != nil && after > 0 && time.Since(time.UnixMilli(p.Since)) >= after {
		result, err = c.failure(formGaveUp, err), nil
	}
	if result.name = p.Call; err == nil {
		err = c.deliver(Event{key, &result})
	}
	if err != nil {
		failed(err)
		return
	}
	c.failing.fine(p.Call)
}

func (c *caller[U]) failure(f form, err error) encoded {
	return encoded{head: head{form: f, failure: portable(err, inside.PartsOf[State[U]](c.in).Errors)}}
}

// try waits for a slot, and runs the function of a call until its deadline. It calls slow if all that takes a third of the time-out.
func (c *caller[U]) try(o *outside, key string, p Pending, term uint64, slow func(error)) (encoded, error) {
	late, why := time.After(o.limits.Timeout/3), fmt.Errorf("it waits for one of the %d tries that run at once: raise Parallel of its limits", cap(c.slots[o]))
	slots, ended := c.slots[o], make(chan outcome, 1)
	for deadline := (<-chan time.Time)(nil); ; {
		select {
		case slots <- struct{}{}:
			if term == 0 || c.term() != term {
				<-slots
				return encoded{}, errDeposed
			}
			slots, deadline, why = nil, time.After(o.limits.Timeout+windUp), errors.New("its try has not returned yet")
			c.all.Go(func() { ended <- c.run(o, key, p) })
		case x := <-ended:
			return x.result, x.err
		case <-late:
			slow(why)
		case <-deadline:
			return encoded{}, fmt.Errorf("its function has not returned within %v: pass the context on", o.limits.Timeout)
		case <-c.ctx.Done():
			return encoded{}, c.ctx.Err()
		}
	}
}

// windUp is how long a function may take to return its own error after its context has ended.
const windUp = 100 * time.Millisecond

type outcome struct {
	result encoded
	err    error
}

// run runs the function of a call, and then frees its slot. So functions that never return stay few.
func (c *caller[U]) run(o *outside, key string, p Pending) (x outcome) {
	ctx, cancel := context.WithTimeout(c.ctx, o.limits.Timeout)
	c.mu.Lock()
	c.trying[&p] = key
	c.mu.Unlock()
	defer func() {
		cancel()
		<-c.slots[o]
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.trying, &p)
	}()
	defer safely.Recover("its function", &x.err)
	if x.result, x.err = o.try(ctx, p.Call, p.Body); x.err == nil && len(x.result.body) > maxBody {
		x.err = tooLarge(x.result)
	}
	x.result.form = formResult
	return x
}

// deliver returns when a result is sealed.
func (c *caller[U]) deliver(result Event) error {
	p, err := c.producer()
	if err == nil {
		_, err = sheaf.Ask[sheaf.Ignored](c.ctx, p, result)
	}
	if errors.Is(err, sheaf.ErrFenced) && c.results.CompareAndSwap(p, nil) {
		return c.deliver(result) // the name was reclaimed; an entity takes only one result
	}
	if err != nil {
		return fmt.Errorf("give the entity the result: %w", err)
	}
	return nil
}

func (c *caller[U]) producer() (p *sheaf.Producer[string, Event], err error) {
	if open := c.results.Load(); open != nil {
		return open, nil
	}
	select {
	case c.opening <- struct{}{}:
		defer func() { <-c.opening }()
	case <-c.ctx.Done():
		return nil, c.ctx.Err()
	}
	if p = c.results.Load(); p == nil {
		p, err = c.in.Producer(c.ctx, "entity:results:"+c.name)
		c.results.Store(p)
	}
	return p, err
}
