package entity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/safely"
	"github.com/sheaf-go/sheaf/internal/calls"
)

// try is one run of the function of a call.
type try struct {
	call    *calls.Call
	number  int
	began   time.Duration
	cancel  context.CancelFunc
	reached bool // the function was called; only its goroutine uses this
}

// request is what the function of a call gets.
type request struct {
	id   string
	body []byte
}

// begin starts the try of a call. Its notice is not nil if that has its request. It needs the lock.
func (s *scheduler) begin(c *calls.Call, n *notice, now time.Duration) {
	ctx, cancel := context.WithCancel(s.ctx)
	x := &try{call: c, number: int(c.Tries), began: now, cancel: cancel}
	s.tries[c] = x
	s.site.track(x, true)
	var known *request
	if n != nil {
		known = &request{cmp.Or(n.ID, n.Call), n.Body}
	}
	s.site.all.Go(func() {
		defer s.site.track(x, false)
		result, err := encoded{}, errExited
		defer func() { s.finish(x, result, err) }()
		defer cancel()
		result, err = s.run(ctx, x, known)
	})
}

var (
	errExited     = errors.New("its function has ended its goroutine")
	errNotPending = errors.New("its entity no longer has it")
	errRetracted  = errors.New("no try may begin now")
)

func (s *site) track(x *try, runs bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if runs {
		s.tries[x] = struct{}{}
		select {
		case s.begun <- struct{}{}:
		default:
		}
	} else {
		delete(s.tries, x)
	}
}

// run runs the function of a call until its deadline.
func (s *scheduler) run(ctx context.Context, x *try, r *request) (_ encoded, err error) {
	if r == nil {
		r, err = s.read(ctx, x.call)
		if err != nil {
			return encoded{}, err
		}
	}
	if s.outside == nil {
		return encoded{}, unknown(s.name.String())
	}
	err = s.admit(ctx, x)
	if err != nil {
		return encoded{}, err
	}
	ctx, cancel := context.WithTimeout(context.WithValue(ctx, tryKey{}, x.number), s.limits.Timeout)
	defer cancel()
	x.reached = true
	defer safely.Recover("its function", &err)
	return s.outside.try(ctx, r.id, r.body)
}

// admit returns nil when the function of a try may be called. The read of its request may have taken
// long, so the rate and the pause are checked again.
func (s *scheduler) admit(ctx context.Context, x *try) error {
	if s.limits.Rate > 0 {
		s.awaitRate(ctx, x)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.paused != "" || s.held {
		return errRetracted
	}
	return ctx.Err()
}

func (s *scheduler) awaitRate(ctx context.Context, x *try) {
	s.mu.Lock()
	now := s.now()
	wait := s.queue.Admit(now)
	x.began = now + wait // the function is not to blame for this time
	s.mu.Unlock()
	if wait == 0 {
		return
	}
	select {
	case <-time.After(wait):
	case <-ctx.Done():
	}
}

// read returns the request of a call from its entity.
func (s *scheduler) read(ctx context.Context, c *calls.Call) (*request, error) {
	ctx, cancel := context.WithTimeout(ctx, max(s.limits.Timeout, 30*time.Second))
	defer cancel()
	id := c.ID.String()
	r, err := s.requests.of(ctx, c.Key, id, s.site)
	if r != nil || err != nil {
		return r, err
	}

	// A crash may undo whatever has ended the call, and nothing would tell of it again.
	sealed, err := s.site.pending(ctx, c.Key, true)
	switch {
	case err != nil:
		return nil, fmt.Errorf("read its entity: %w", err)
	case requestsIn(sealed)[id] != nil:
		return nil, errors.New("its end is not sealed yet")
	}
	return nil, errNotPending
}

// requests reads the requests of calls from their entities. A read copies all that is pending, so it
// keeps those of an entity with many calls for a moment: otherwise n tries would copy n² of them.
type requests struct {
	mu    sync.Mutex // guards the fields below
	byKey map[string]*reading
	bytes int
}

// reading is the read of one entity.
type reading struct {
	done chan struct{} // closed once the fields below are set
	byID map[string]*request
}

const (
	manyCalls        = 8
	mostRequestBytes = 32 << 20
)

// of returns the request of a call; nil if the live state of its entity lacks it.
func (all *requests) of(ctx context.Context, key, id string, at *site) (*request, error) {
	// Share the read that another try has begun.
	all.mu.Lock()
	shared := all.byKey[key]
	own := &reading{done: make(chan struct{})}
	if shared == nil {
		all.byKey = setIn(all.byKey, key, own)
	}
	all.mu.Unlock()
	if shared != nil {
		select {
		case <-shared.done:
		case <-ctx.Done():
			return nil, fmt.Errorf("read its entity: %w", ctx.Err())
		}
		if r := shared.byID[id]; r != nil {
			return r, nil
		}
	}

	// The call may be newer than the shared read.
	found, err := at.pending(ctx, key, false)
	own.byID = requestsIn(found)
	close(own.done)
	all.keep(key, own)
	if err != nil {
		return nil, fmt.Errorf("read its entity: %w", err)
	}
	return own.byID[id], nil
}

func (all *requests) keep(key string, r *reading) {
	size := 0
	for _, x := range r.byID {
		size += len(x.body) + 100
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if len(r.byID) < manyCalls || all.bytes+size > mostRequestBytes {
		delete(all.byKey, key)
		return
	}
	all.byKey = setIn(all.byKey, key, r)
	all.bytes += size
}

// forget drops all that is kept.
func (all *requests) forget() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.byKey, all.bytes = nil, 0
}

func requestsIn(all []Pending) map[string]*request {
	byID := map[string]*request{}
	for i := range all {
		if p := &all[i]; p.isCall() {
			byID[p.Call] = &request{cmp.Or(p.head().ID, p.Call), p.Body}
		}
	}
	return byID
}
