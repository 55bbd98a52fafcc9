package ingest

import (
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
)

// generation names one opening of a plain producer's name, or a source, with the number 0.
type generation struct {
	name   string
	number uint64
}

// rejection holds rejected events of one batch, and the reason for the first.
type rejection struct {
	wire.Rejected
	err error
}

// Limits on the rejected events that are kept until a flush reports them: origins, and positions of each origin (I8). Events
// of further origins count only in the status. Beyond the limit of positions, an event that is rejected again counts again.
const (
	maxRejectedOrigins   = 1024
	maxRejectedPositions = 4096
)

// rejections holds the events that were rejected without a dead-letter hook.
type rejections struct {
	times eventTimes

	mu         sync.Mutex // guards the fields below
	unreported map[generation]*unreported
	status     api.RejectedStatus
}

// unreported is the error that the next flush of an origin returns.
type unreported struct {
	api.RejectedError
	positions map[uint64]struct{} // positions already counted: a vnode that restarts rejects the same events again
	late      lateCauses
}

// add records events of a source or producer of this instance.
func (r *rejections) add(x *rejection) {
	if len(x.Positions) == 0 {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.show(x, r.of(x).add(x))
}

// remember keeps events that are reported to another instance.
func (r *rejections) remember(x *rejection) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.show(x, len(x.Positions))
}

// show puts events into the status. Count is how many of them were not counted before. The caller holds the lock.
func (r *rejections) show(x *rejection, count int) {
	if count > 0 {
		r.status = api.RejectedStatus{Count: r.status.Count + uint64(count), Origin: x.Origin, Position: x.Positions[0], Reason: fmt.Sprint(x.err)}
	}
}

// of returns the unreported events of an origin. The caller holds the lock.
func (r *rejections) of(x *rejection) *unreported {
	key := generation{x.Origin, x.Generation}
	u := r.unreported[key]
	if u != nil {
		return u
	}
	u = &unreported{RejectedError: api.RejectedError{Origin: x.Origin}, positions: map[uint64]struct{}{}}
	if r.unreported == nil {
		r.unreported = map[generation]*unreported{}
	}
	if len(r.unreported) < maxRejectedOrigins {
		r.unreported[key] = u
	}
	return u
}

// add counts events, and returns how many of them were not counted before.
func (u *unreported) add(x *rejection) int {
	u.late.add(x.Rejected)
	before := u.Count
	if first := x.Positions[0]; before == 0 || first < u.Position {
		u.Position, u.Err = first, x.err
	}
	for _, at := range x.Positions {
		if _, again := u.positions[at]; again && at != 0 { // wake-ups have the position 0
			continue
		}
		if u.Count++; len(u.positions) < maxRejectedPositions {
			u.positions[at] = struct{}{}
		}
	}
	return u.Count - before
}

func (r *rejections) now() api.RejectedStatus {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.status
}

// take removes and returns the unreported events of the requested origins.
func (r *rejections) take(asked func(generation) bool) []*api.RejectedError {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []*api.RejectedError
	for key, u := range r.unreported {
		if asked(key) {
			u.Err = r.times.explain(u.Err, u.late)
			out = append(out, &u.RejectedError)
			delete(r.unreported, key)
		}
	}
	slices.SortStableFunc(out, func(a, b *api.RejectedError) int { return cmp.Compare(a.Origin, b.Origin) })
	return out
}

// maxLosses is how many losses are kept until a flush of the instance returns them (I8). Further losses are returned only by
// calls of their producers.
const maxLosses = 1024

// losses are the events that fenced producers of this instance lost. They are kept until a flush has returned them.
type losses struct {
	mu         sync.Mutex // guards the field below
	unreported map[generation]*api.FencedError
}

func (l *losses) add(key generation, e *api.FencedError) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.unreported == nil {
		l.unreported = map[generation]*api.FencedError{}
	}
	if len(l.unreported) < maxLosses {
		l.unreported[key] = e
	}
}

func (l *losses) drop(key generation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.unreported, key)
}

// take returns all losses, and forgets them.
func (l *losses) take() []*api.FencedError {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []*api.FencedError
	for _, e := range l.unreported {
		out = append(out, e)
	}
	clear(l.unreported)
	slices.SortStableFunc(out, func(a, b *api.FencedError) int { return cmp.Compare(a.Producer, b.Producer) })
	return out
}
