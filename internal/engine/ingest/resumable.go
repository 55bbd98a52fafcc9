package ingest

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/vnode"
)

// Resumable is a producer with events to which the program gives positions. The instance treats it as a source: it keeps the unsealed
// events, and they are read from it again if needed.
type Resumable struct {
	pushedInput
	itemSize int64 // see [Events]

	// The mutex of pushedInput guards the fields below.
	events    pushedEvents // unsealed events, which lie behind sealed
	positions []uint64     // their positions
	keyPrints []uint16     // the fingerprints of their keys
	payloads  []int64      // bytes that each event refers to; empty if events refer to no memory
	payload   int64        // their sum
	newestOf  []uint64     // position of the newest event, by vnode
}

var _ pushed = (*Resumable)(nil)

// pushedEvents are the unsealed events of a resumable producer, and the source that reads them.
type pushedEvents interface {
	Log
	// drop forgets the oldest n.
	drop(n int)
}

// OpenResumable opens a resumable producer at its sealed position.
func (ss *Sources) OpenResumable(ctx context.Context, name string) (*Resumable, error) {
	r, s := ss.newResumable(name)
	if err := ss.openPushed(ctx, s); err != nil {
		return nil, err
	}
	return r, nil
}

func (ss *Sources) newResumable(name string) (*Resumable, *source) {
	r := &Resumable{itemSize: ss.events.itemSize, newestOf: make([]uint64, ss.process.Capacity())}
	r.events = ss.events.newPusher(r)
	return r, ss.newPushed(name, &r.pushedInput, r.events, r)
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

// fingerprintAt implements [pushed].
func (r *Resumable) fingerprintAt(position uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i, found := slices.BinarySearch(r.positions, position); found {
		return uint64(r.keyPrints[i])
	}
	return 0
}

// admit waits until an event is within the limit, and releases the lock meanwhile.
func (r *Resumable) admit(ctx context.Context) error {
	var seal sealWait
	for {
		switch {
		case r.open.Err() != nil:
			return context.Cause(r.open)
		case r.finished:
			return fmt.Errorf("%w: it was finished; Instance.ReopenSource takes that back", api.ErrClosed)
		case r.closing:
			return api.ErrClosed
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case r.isStopped():
			return local.ErrTooMuchWaits
		case r.awaitsQueue(): // no epoch would help
			if err := r.news.Await(ctx, &r.mu, queueLook); err != nil {
				return err
			}
			continue
		case r.size() < r.limit:
			return nil
		case seal == nil: // only now, since most events must not pay for a look at the clock
			seal = r.host.waitForSeal()
		}
		seal.Hurry()
		if err := cmp.Or(r.news.Await(ctx, &r.mu, local.RepeatAfter), seal.Stalled()); err != nil {
			return err
		}
	}
}

// mostUnread is the number of events that may wait here for room in the queue of an entity.
const mostUnread = 1024

func (r *Resumable) awaitsQueue() bool {
	kept := len(r.positions)
	return kept >= mostUnread && r.stalled(r.positions[kept-mostUnread])
}

// free drops the sealed events.
func (r *Resumable) free(sealed uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.takeSeal(sealed) {
		return
	}
	n := r.behind(sealed)
	r.events.drop(n)
	r.positions = r.positions[n:]
	r.keyPrints = r.keyPrints[n:]
	if len(r.payloads) > 0 {
		for _, size := range r.payloads[:n] {
			r.payload -= size
		}
		r.payloads = r.payloads[n:]
	}
}

// behind returns the index of the first kept event behind a position.
func (r *Resumable) behind(position uint64) int {
	i, found := slices.BinarySearch(r.positions, position)
	if found {
		i++
	}
	return i
}

// size returns the bytes of the unsealed events.
func (r *Resumable) size() int64 { return int64(len(r.positions))*r.itemSize + r.payload }

func (r *Resumable) full() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.size() >= r.limit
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
			return 0, fmt.Errorf("read resumable producer %s at %d: committed up to %d and forgotten",
				r.name, at, r.sealed)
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
