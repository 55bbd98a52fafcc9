package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/vnode"
)

// Resumable is a producer with events to which the program gives positions. The instance treats it as a source: it keeps the unsealed
// events, and they are read from it again if needed.
type Resumable struct {
	name     string
	host     resumableHost
	itemSize int64 // see [Events]
	limit    int64 // largest number of bytes of unsealed events
	source   <-chan struct{}
	seal     func(ctx context.Context, to uint64) error // returns when a record holds all events up to that position
	leave    func(ctx context.Context) error            // ends the producer, and frees its name
	open     context.Context                            // ends with the producer; then every call returns its cause
	end      context.CancelCauseFunc

	mu        sync.Mutex   // guards the fields below
	events    pushedEvents // unsealed events, which lie behind sealed
	positions []uint64     // their positions
	payloads  []int64      // bytes that each event refers to; empty if events refer to no memory
	payload   int64        // their sum
	sealed    uint64
	last      uint64
	newestOf  []uint64 // position of the newest event, by vnode
	finished  bool
	closing   bool // accepts no more events
	news      local.News
}

var _ pushed = (*Resumable)(nil)

// pushedEvents are the unsealed events of a resumable producer, and the source that reads them.
type pushedEvents interface {
	Log
	// drop forgets the oldest n.
	drop(n int)
}

// resumableHost is the [target] of a resumable producer. Typed code refers to a Resumable, which so
// must not name the parts of the instance.
type resumableHost interface {
	gaveUp(ctx context.Context, err error) error
	waitForSeal() sealWait
	takeRejected(source string) error
}

// sealWait is a [cluster.SealWait].
type sealWait interface {
	Hurry()
	Stalled() error
}

func (t *target) gaveUp(ctx context.Context, err error) error { return t.process.GaveUp(ctx, err) }
func (t *target) waitForSeal() sealWait                       { return new(t.coordinator.WaitForSeal()) }

func (t *target) takeRejected(source string) error { return t.deadLetters.takeRejected(source, 0) }

func newResumable(name string, to target, seal func(context.Context, uint64) error) *Resumable {
	r := &Resumable{
		name: name, host: &to, itemSize: to.events.itemSize, limit: to.limits.History, seal: seal,
		newestOf: make([]uint64, to.process.Capacity()),
	}
	r.events = to.events.newPusher(r)
	r.open, r.end = context.WithCancelCause(context.Background())
	return r
}

// begin sets the sealed position. It is called once, before any event is sent.
func (r *Resumable) begin(at uint64, ended bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sealed, r.last, r.finished = at, at, ended
}

// Sealed is the position of the newest sealed event.
func (r *Resumable) Sealed() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sealed
}

// AwaitSealed returns the sealed position once it is above another, or why the producer or ctx has ended.
func (r *Resumable) AwaitSealed(ctx context.Context, above uint64) (uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.sealed <= above {
		if r.open.Err() != nil {
			return 0, context.Cause(r.open)
		}
		if err := r.news.Await(ctx, &r.mu, time.Hour); err != nil {
			return 0, err
		}
	}
	return r.sealed, nil
}

// Pusher returns the [Pusher] of the app's events, through which the program sends.
func (r *Resumable) Pusher() any { return r.events }

// checkPositions returns an error if one of n consecutive positions is neither new, nor sealed, nor that of a kept event.
func (r *Resumable) checkPositions(first, n uint64) error {
	if n == 0 {
		return nil
	}
	if first == 0 || first+n-1 < first {
		return api.ErrPosition
	}
	behind, to := max(first-1, r.sealed), min(first+n-1, r.last)
	if behind < to && uint64(r.behind(to)-r.behind(behind)) != to-behind {
		return fmt.Errorf("%w: it was not sent before, and event %d was", api.ErrPosition, r.last)
	}
	return nil
}

// admit waits until an event is within the limit, and releases the lock meanwhile.
func (r *Resumable) admit(ctx context.Context) error {
	var seal sealWait
	for first := true; ; first = false {
		switch {
		case r.open.Err() != nil:
			return context.Cause(r.open)
		case r.finished:
			return fmt.Errorf("%w: it was finished; Instance.ReopenSource takes that back", api.ErrClosed)
		case r.closing:
			return api.ErrClosed
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case r.size() < r.limit:
			return nil
		case first: // only now, since most events must not pay for a look at the clock
			seal = r.host.waitForSeal()
		}
		seal.Hurry()
		if err := cmp.Or(r.news.Await(ctx, &r.mu, local.RepeatAfter), seal.Stalled()); err != nil {
			return err
		}
	}
}

// passed reports whether a sealed cut cannot be this producer's own: it lies above the newest event sent here, or the source
// ended before that event. Then the name was opened elsewhere. Or the cut has fallen, since the store has forgotten the name.
//
// It gets the record under the lock: an older one may have a cut below the events that were freed since.
func (r *Resumable) passed(newest func() *backend.Record) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	cut, _ := newest().CutOf(r.name)
	return cut.At > r.last || cut.Ended && cut.At < r.last || cut.At < r.sealed
}

// free drops the sealed events. A position above the newest event sent here was sealed for another producer of the name; the
// record that holds it is about to fence this one.
func (r *Resumable) free(sealed uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if sealed <= r.sealed || sealed > r.last {
		return
	}
	n := r.behind(sealed)
	r.events.drop(n)
	r.positions = r.positions[n:]
	if len(r.payloads) > 0 {
		for _, size := range r.payloads[:n] {
			r.payload -= size
		}
		r.payloads = r.payloads[n:]
	}
	r.sealed = sealed
	r.news.Tell()
}

// behind returns the index of the first kept event behind a position.
func (r *Resumable) behind(position uint64) int {
	i, found := slices.BinarySearch(r.positions, position)
	if found {
		i++
	}
	return i
}

// taken is the position of the newest event that was sent.
func (r *Resumable) taken() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// shut makes the producer accept no more events. The accepted ones can still be sealed.
func (r *Resumable) shut() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closing = true
	r.news.Tell()
}

// size returns the bytes of the unsealed events.
func (r *Resumable) size() int64 { return int64(len(r.positions))*r.itemSize + r.payload }

func (r *Resumable) full() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.size() >= r.limit
}

// fail ends the producer with an error.
func (r *Resumable) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.end(err)
	r.news.Tell()
}

// Flush returns once all events sent before it are sealed.
func (r *Resumable) Flush(ctx context.Context) error { return r.host.gaveUp(ctx, r.flush(ctx)) }

func (r *Resumable) flush(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(r.open, func() { cancel(context.Cause(r.open)) })()
	to := r.taken()
	err := r.seal(ctx, to)
	r.mu.Lock()
	defer r.mu.Unlock()
	for err == nil && r.open.Err() == nil && r.sealed < to {
		err = r.news.Await(ctx, &r.mu, local.RepeatAfter)
	}
	if err = cmp.Or(context.Cause(r.open), err); err != nil {
		return fmt.Errorf("flush resumable producer %s: %w", r.name, err)
	}
	return nil
}

// flushed is Flush for the instance. It returns no error for a fenced or closed producer.
func (r *Resumable) flushed(ctx context.Context) error {
	if err := r.flush(ctx); !errors.Is(err, api.ErrFenced) && !r.closed(err) {
		return err
	}
	return nil
}

// closed reports whether the error of a flush only says that the producer has ended with everything sealed.
func (r *Resumable) closed(err error) bool {
	return errors.Is(err, api.ErrClosed) && r.Sealed() == r.taken()
}

// Close accepts no more events, seals the others, and leaves the name at that position.
func (r *Resumable) Close(ctx context.Context) error {
	r.shut()
	err := r.flush(ctx)
	if err == nil || r.closed(err) {
		err = r.leave(ctx)
	}
	if err != nil && !r.closed(err) {
		return r.host.gaveUp(ctx, fmt.Errorf("close resumable producer %s: %w", r.name, err))
	}
	return nil
}

// Finish says that no event follows, and returns once that is sealed.
func (r *Resumable) Finish(ctx context.Context) error {
	r.mu.Lock()
	r.finished = true
	r.news.Tell()
	r.mu.Unlock()
	for {
		select {
		case <-r.source:
			return nil
		case <-ctx.Done():
			return fmt.Errorf("finish resumable producer %s: %w", r.name, context.Cause(ctx))
		case <-time.After(local.RepeatAfter):
		}
		if err := context.Cause(r.open); err != nil {
			return fmt.Errorf("finish resumable producer %s: %w", r.name, err)
		}
	}
}

// awaitEvents returns the index of the first event after a position, and waits for one if there is
// none. The caller holds the lock.
func (r *Resumable) awaitEvents(ctx context.Context, at uint64) (int, error) {
	for {
		switch {
		case at < r.sealed:
			return 0, fmt.Errorf("read resumable producer %s at %d: sealed up to %d and forgotten", r.name, at, r.sealed)
		case at < r.last:
			return r.behind(at), nil
		case r.finished:
			return 0, io.EOF
		}
		if err := r.news.Await(ctx, &r.mu, local.RepeatAfter); err != nil {
			return 0, err
		}
	}
}

// newest implements [pushed].
func (r *Resumable) newest(v vnode.ID) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open.Err() != nil {
		return 0 // another producer of the name may have replaced the unsealed events
	}
	return r.newestOf[v]
}

// TakeRejected returns, once, a [*api.RejectedError] if events of the producer were rejected.
func (r *Resumable) TakeRejected() error { return r.host.takeRejected(r.name) }
