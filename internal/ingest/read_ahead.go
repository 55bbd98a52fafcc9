package ingest

import (
	"context"
	"io"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/deep"
	"github.com/sheaf-go/sheaf/internal/local"
)

const (
	aheadLen  = 8 * readLen // events of a source that are read ahead: its goroutine does not wait for a reader that waits for a processor
	aheadRoom = 8 << 20     // about the most bytes that those events refer to
	leastLen  = 64          // least number of events that a reader is asked for, unless the ring has less room
)

// readAhead reads a source in its own goroutine, ahead of the source's goroutine, which distributes the events. They share a ring, so
// that a reader may return few events at a time, and need not return while it waits for more.
type readAhead[E any] struct {
	at        uint64                    // position up to which the source's goroutine has distributed the events; used only there
	events    []E                       // event number n is at n % aheadLen
	positions []uint64                  // of the events
	payloads  *payloads[E]              // nil if events refer to no memory
	read      atomic.Uint64             // number of events that the reader has put into the ring
	used      atomic.Uint64             // number of those that are distributed
	enough    atomic.Uint64             // the source's goroutine waits until read is at least this number
	opened    atomic.Pointer[time.Time] // when Open returned the reader; nil before
	ended     atomic.Bool               // no event follows, for the reason err
	err       error

	news   chan struct{} // the source's goroutine has enough to go on
	room   chan struct{} // the ring has room again
	cancel context.CancelFunc
}

// chunk holds events in their order with their positions.
type chunk[E any] struct {
	events    []E
	positions []uint64
	payload   int64 // bytes that the events referred to when the chunk was taken
}

// newReadAhead returns a reader of the events behind a position, and the function that reads them. The log is sealed up to another.
func newReadAhead[E any](ctx context.Context, from *userLog[E], at, sealed uint64) (*readAhead[E], func()) {
	ctx, cancel := context.WithCancel(ctx)
	r := &readAhead[E]{
		at: at, events: make([]E, aheadLen), positions: make([]uint64, aheadLen), payloads: newPayloads[E](),
		news: make(chan struct{}, 1), room: make(chan struct{}, 1), cancel: cancel,
	}
	return r, func() {
		r.err = from.withReader(ctx, at, func(reader api.Reader[E]) error {
			r.opened.Store(new(time.Now()))
			short, err := from.checkEnd(sealed), r.fill(ctx, from, reader, at)
			if short != nil && err == io.EOF && r.read.Load() == 0 {
				return short // the end of another log must not end this source for good
			}
			return err
		})
		r.ended.Store(true)
		local.Signal(r.news)
	}
}

// next returns the next events that are not distributed; they are used up when the caller calls giveBack.
func (r *readAhead[E]) next() chunk[E] {
	first := r.used.Load()
	from := first % aheadLen
	to := from + min(r.read.Load()-first, readLen, aheadLen-from)
	return chunk[E]{r.events[from:to], r.positions[from:to], r.payloads.of(from, int(to-from))}
}

// giveBack returns the memory of events to the reader. It clears them first: vnodes still use what they refer to, and a reader that
// decodes into old events would overwrite it.
func (r *readAhead[E]) giveBack(n int) {
	first := r.used.Load()
	clear(r.events[first%aheadLen:][:n])
	r.payloads.drop(first%aheadLen, n)
	r.used.Store(first + uint64(n))
	local.Signal(r.room)
}

// fill reads events into the ring until the reader returns an error.
func (r *readAhead[E]) fill(ctx context.Context, from *userLog[E], reader api.Reader[E], at uint64) (err error) {
	look := time.NewTicker(lookAtEnd)
	defer look.Stop()
	for most := uint64(leastLen); err == nil; {
		select {
		case <-look.C:
			from.askEnd(reader)
		default:
		}
		done := r.read.Load()
		first := done % aheadLen
		room := min(most, aheadLen-(done-r.used.Load()), aheadLen-first, r.payloads.room())
		if room == 0 {
			select {
			case <-ctx.Done():
				return context.Cause(ctx)
			case <-r.room:
			}
			continue
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		positions := r.positions[first:][:room]
		var n int
		n, err = read(ctx, reader, r.events[first:][:room], positions, at)
		if n > 0 {
			at = positions[n-1]
			from.reaches()
			r.payloads.add(first, r.events[first:][:n])
			r.read.Store(done + uint64(n))
			if done+uint64(n) >= r.enough.Load() {
				local.Signal(r.news)
			}
		}
		most = min(max(4*uint64(n), leastLen), readLen) // read numbers the whole room, whatever the reader returns
	}
	return err
}

// lookAtEnd is the time between two looks where the end of a log is.
const lookAtEnd = time.Second

// payloads counts the bytes that the events in the ring refer to (I8). Nil counts nothing.
type payloads[E any] struct {
	sizes []int64      // by place in the ring
	held  atomic.Int64 // sum for the events that are not given back

	// Only the reader's goroutine uses the fields below.
	walker *deep.Walker[E]
	mean   int64 // of the events of the last read
}

func newPayloads[E any]() *payloads[E] {
	walker := deep.For[E]()
	if walker == nil {
		return nil
	}
	return &payloads[E]{sizes: make([]int64, aheadLen), walker: walker}
}

// room estimates how many more events fit into aheadRoom. An empty ring has room for one, however large.
func (p *payloads[E]) room() uint64 {
	if p == nil {
		return aheadLen
	}
	return uint64(max(0, aheadRoom-p.held.Load()+p.mean) / (p.mean + 1))
}

// add measures events that were read to a place of the ring.
func (p *payloads[E]) add(place uint64, events []E) {
	if p == nil {
		return
	}
	sizes, sum := p.sizes[place:], int64(0)
	for i := range events {
		sizes[i] = p.walker.Size(&events[i])
		sum += sizes[i]
	}
	p.mean = sum / int64(len(events))
	p.held.Add(sum)
}

// of returns the bytes of n events from a place on.
func (p *payloads[E]) of(place uint64, n int) (sum int64) {
	if p == nil {
		return 0
	}
	for _, size := range p.sizes[place:][:n] {
		sum += size
	}
	return sum
}

func (p *payloads[E]) drop(place uint64, n int) {
	if p != nil {
		p.held.Add(-p.of(place, n))
	}
}
