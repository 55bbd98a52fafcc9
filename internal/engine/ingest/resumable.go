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
	"github.com/sheaf-go/sheaf/internal/codec/deep"
	"github.com/sheaf-go/sheaf/internal/engine/cluster"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

// Resumable is a producer with events to which the program gives positions. The instance treats it as a source: it keeps the unsealed
// events, and they are read from it again if needed.
type Resumable[E any] struct {
	name        string
	process     *local.Process
	coordinator *cluster.Link
	deadLetters *DeadLetters[E]
	limit       int64 // largest number of bytes of unsealed events
	source      <-chan struct{}
	seal        func(ctx context.Context, to uint64) error // returns when a record holds all events up to that position
	leave       func(ctx context.Context) error            // ends the producer, and frees its name
	open        context.Context                            // ends with the producer; then every call returns its cause
	end         context.CancelCauseFunc

	mu        sync.Mutex      // guards the fields below
	events    []E             // unsealed events, which lie behind sealed
	positions []uint64        // their positions
	walker    *deep.Walker[E] // nil if events refer to no memory
	payloads  []int64         // bytes that each event refers to; nil without a walker
	payload   int64           // their sum
	sealed    uint64
	last      uint64
	newestOf  []uint64 // position of the newest event, by vnode
	note      func(newestOf []uint64, e E, at uint64)
	finished  bool
	closing   bool // accepts no more events
	news      local.News
}

var (
	_ api.Source[int] = (*Resumable[int])(nil)
	_ pushed          = (*Resumable[int])(nil)
)

func newResumable[K vnode.Key, E any](name string, to target[K, E], seal func(context.Context, uint64) error) *Resumable[E] {
	r := &Resumable[E]{
		name: name, process: to.process, coordinator: to.coordinator, deadLetters: to.deadLetters, limit: to.limits.History, seal: seal,
		walker: deep.For[E](), note: to.noteNewest(), newestOf: make([]uint64, to.process.Capacity()),
	}
	r.open, r.end = context.WithCancelCause(context.Background())
	return r
}

// begin sets the sealed position. It is called once, before any event is sent.
func (r *Resumable[E]) begin(at uint64, ended bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sealed, r.last, r.finished = at, at, ended
}

// Sealed is the position of the newest sealed event.
func (r *Resumable[E]) Sealed() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sealed
}

// Send takes the event at a position. An event that was sent before is ignored.
func (r *Resumable[E]) Send(ctx context.Context, position uint64, e E) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := cmp.Or(r.admit(ctx), r.checkPositions(position, 1)); err != nil {
		return fmt.Errorf("send event %d to resumable producer %s: %w", position, r.name, err)
	}
	if position <= r.last {
		return nil
	}
	r.take(e, position)
	r.news.Tell()
	return nil
}

// SendBatch takes events at consecutive positions, the first of which is given. It ignores those that were sent before. If it returns
// an error, it has taken none of them. It waits as [Resumable.Send] does, and may then exceed the limit by the size of the batch.
func (r *Resumable[E]) SendBatch(ctx context.Context, first uint64, events []E) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := cmp.Or(r.admit(ctx), r.checkPositions(first, uint64(len(events)))); err != nil {
		return fmt.Errorf("send events from %d to resumable producer %s: %w", first, r.name, err)
	}
	for i, e := range events {
		if at := first + uint64(i); at > r.last {
			r.take(e, at)
		}
	}
	r.news.Tell()
	return nil
}

// checkPositions returns an error if one of n consecutive positions is neither new, nor sealed, nor that of a kept event.
func (r *Resumable[E]) checkPositions(first, n uint64) error {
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

// take keeps the next event.
func (r *Resumable[E]) take(e E, position uint64) {
	r.events, r.positions = append(r.events, e), append(r.positions, position)
	if r.walker != nil {
		n := r.walker.Size(&r.events[len(r.events)-1])
		r.payloads, r.payload = append(r.payloads, n), r.payload+n
	}
	r.last = position
	r.note(r.newestOf, e, position)
}

// admit waits until an event is within the limit, and releases the lock meanwhile.
func (r *Resumable[E]) admit(ctx context.Context) error {
	var seal cluster.SealWait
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
		case wire.BytesOf[E](len(r.events))+r.payload < r.limit:
			return nil
		case first: // only now, since most events must not pay for a look at the clock
			seal = r.coordinator.WaitForSeal()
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
func (r *Resumable[E]) passed(newest func() *backend.Record) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	cut, _ := newest().CutOf(r.name)
	return cut.At > r.last || cut.Ended && cut.At < r.last || cut.At < r.sealed
}

// free drops the sealed events. A position above the newest event sent here was sealed for another producer of the name; the
// record that holds it is about to fence this one.
func (r *Resumable[E]) free(sealed uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if sealed <= r.sealed || sealed > r.last {
		return
	}
	n := r.behind(sealed)
	clear(r.events[:n])
	r.events, r.positions = r.events[n:], r.positions[n:]
	if r.walker != nil {
		for _, size := range r.payloads[:n] {
			r.payload -= size
		}
		r.payloads = r.payloads[n:]
	}
	r.sealed = sealed
	r.news.Tell()
}

// behind returns the index of the first kept event behind a position.
func (r *Resumable[E]) behind(position uint64) int {
	i, found := slices.BinarySearch(r.positions, position)
	if found {
		i++
	}
	return i
}

// taken is the position of the newest event that was sent.
func (r *Resumable[E]) taken() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// shut makes the producer accept no more events. The accepted ones can still be sealed.
func (r *Resumable[E]) shut() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closing = true
	r.news.Tell()
}

func (r *Resumable[E]) full() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return wire.BytesOf[E](len(r.events))+r.payload >= r.limit
}

// fail ends the producer with an error.
func (r *Resumable[E]) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.end(err)
	r.news.Tell()
}

// Flush returns once all events sent before it are sealed.
func (r *Resumable[E]) Flush(ctx context.Context) error { return r.process.GaveUp(ctx, r.flush(ctx)) }

func (r *Resumable[E]) flush(ctx context.Context) error {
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
func (r *Resumable[E]) flushed(ctx context.Context) error {
	if err := r.flush(ctx); !errors.Is(err, api.ErrFenced) && !r.closed(err) {
		return err
	}
	return nil
}

// closed reports whether the error of a flush only says that the producer has ended with everything sealed.
func (r *Resumable[E]) closed(err error) bool {
	return errors.Is(err, api.ErrClosed) && r.Sealed() == r.taken()
}

// Close accepts no more events, seals the others, and leaves the name at that position.
func (r *Resumable[E]) Close(ctx context.Context) error {
	r.shut()
	err := r.flush(ctx)
	if err == nil || r.closed(err) {
		err = r.leave(ctx)
	}
	if err != nil && !r.closed(err) {
		return r.process.GaveUp(ctx, fmt.Errorf("close resumable producer %s: %w", r.name, err))
	}
	return nil
}

// Finish says that no event follows, and returns once that is sealed.
func (r *Resumable[E]) Finish(ctx context.Context) error {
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

// Log is empty: the events are in no log.
func (r *Resumable[E]) Log() string { return "" }

// Open returns a reader of the events behind a position, which is never below the sealed one.
func (r *Resumable[E]) Open(_ context.Context, position uint64) (api.Reader[E], error) {
	return &resumableReader[E]{r: r, at: position}, nil
}

type resumableReader[E any] struct {
	r  *Resumable[E]
	at uint64
}

// Read copies events out, and waits for one if there are none.
func (rr *resumableReader[E]) Read(ctx context.Context, events []E, positions []uint64) (int, error) {
	r := rr.r
	r.mu.Lock()
	defer r.mu.Unlock()
	for {
		switch {
		case rr.at < r.sealed:
			return 0, fmt.Errorf("read resumable producer %s at %d: sealed up to %d and forgotten", r.name, rr.at, r.sealed)
		case rr.at < r.last:
			from := r.behind(rr.at)
			n := copy(events, r.events[from:])
			copy(positions, r.positions[from:from+n])
			for i := 0; i < n && r.walker.Mutable(); i++ {
				r.walker.Unshare(&r.events[from+i]) // updates may change what was read, and it may be read again (I4)
			}
			rr.at = positions[n-1]
			return n, nil
		case r.finished:
			return 0, io.EOF
		}
		if err := r.news.Await(ctx, &r.mu, local.RepeatAfter); err != nil {
			return 0, err
		}
	}
}

func (rr *resumableReader[E]) Close() error { return nil }

// newest implements [pushed].
func (r *Resumable[E]) newest(v vnode.ID) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.open.Err() != nil {
		return 0 // another producer of the name may have replaced the unsealed events
	}
	return r.newestOf[v]
}

// TakeRejected returns, once, a [*api.RejectedError] if events of the producer were rejected.
func (r *Resumable[E]) TakeRejected() error { return r.deadLetters.takeRejected(r.name, 0) }
