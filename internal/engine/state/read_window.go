package state

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/backend"
)

// The first try of a read is given up after two seconds, and two more for each MiB. A weak store that gets too
// many reads at once would do the work of each, and answer none in time. So restores have a window of reads
// in progress, which follows the time that they take for each MiB begun. It grows only after a round, which
// has as many reads as fit into it: the first reads of a round are quick even if the store cannot take more.
// If even a lone read is late, the store is slow whatever it gets, and only the time beyond that read's counts.
const (
	firstReads = 16
	leastReads = 1
	mostReads  = 512

	readIsQuick = 300 * time.Millisecond  // a round of such reads quadruples the window
	readIsFine  = 700 * time.Millisecond  // a round of these doubles it, and a slower one adds a quarter
	readIsLate  = 1500 * time.Millisecond // one of these halves it
)

// readWindow bounds the reads of all restores of an instance. It is safe for concurrent use.
type readWindow struct {
	mu      sync.Mutex // guards the fields below
	size    int
	running int
	waiting []chan struct{} // oldest first; closed to admit
	least   time.Duration   // time of a lone read that was late, or of a quicker one since

	round   time.Time     // reads that began before say nothing about the present size
	ended   int           // reads of this round
	slowest time.Duration // of those
	wasFull bool          // a read has had to wait in this round
}

func newReadWindow() *readWindow { return &readWindow{size: firstReads} }

// enter waits for room. Unless it returns an error, the caller must call leave.
func (w *readWindow) enter(ctx context.Context) error {
	admitted := make(chan struct{})
	w.mu.Lock()
	w.waiting = append(w.waiting, admitted)
	w.admit()
	w.mu.Unlock()

	select {
	case <-admitted:
		return nil
	case <-ctx.Done():
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.Index(w.waiting, admitted); i >= 0 {
		w.waiting = slices.Delete(w.waiting, i, i+1)
	} else {
		w.running--
		w.admit()
	}
	return ctx.Err()
}

// leave ends a read. One that has failed or was given up says nothing, unless it was late.
func (w *readWindow) leave(began time.Time, bytes int, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case err == nil:
		w.judge(began, bytes)
	case !began.Before(w.round) && time.Since(began)-w.least > readIsLate:
		w.resize(w.size / 2)
	}
	w.running--
	w.admit()
}

// judge takes a read that has succeeded. The caller holds the lock.
func (w *readWindow) judge(began time.Time, bytes int) {
	took := time.Since(began)
	w.least = min(w.least, took)
	each := (took - w.least) / time.Duration(1+bytes>>20)
	if !began.Before(w.round) {
		w.ended++
		w.slowest = max(w.slowest, each)
	}
	switch {
	case w.slowest > readIsLate && w.size == leastReads:
		w.least = took
		w.resize(2 * w.size)
	case w.slowest > readIsLate:
		w.resize(w.size / 2)
	case w.ended < w.size:
	case !w.wasFull: // the round shows nothing about a larger window
		w.resize(w.size)
	case w.slowest < readIsQuick:
		w.resize(4 * w.size)
	case w.slowest < readIsFine:
		w.resize(2 * w.size)
	default:
		w.resize(w.size + max(1, w.size/4))
	}
}

// resize begins a round. The caller holds the lock.
func (w *readWindow) resize(size int) {
	w.size = min(max(size, leastReads), mostReads)
	w.round = time.Now()
	w.ended, w.slowest, w.wasFull = 0, 0, false
}

// admit lets waiting reads begin while there is room. The caller holds the lock.
func (w *readWindow) admit() {
	for len(w.waiting) > 0 && w.running < w.size {
		close(w.waiting[0])
		w.waiting = w.waiting[1:]
		w.running++
	}
	w.wasFull = w.wasFull || len(w.waiting) > 0
}

// windowed is a store whose reads pass a window.
type windowed struct {
	backend.Objects
	window *readWindow
}

// Get implements [backend.Objects].
func (o windowed) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	if err := o.window.enter(ctx); err != nil {
		return nil, err
	}
	began := time.Now()
	data, err := o.Objects.Get(ctx, key, part)
	o.window.leave(began, len(data), err)
	return data, err
}
