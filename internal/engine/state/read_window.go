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
// in progress, which follows the time that they take for each MiB begun. Growth at most multiplies the window
// by four or by two in one round trip, and so keeps that time below the limit.
const (
	firstReads = 16
	leastReads = 2
	mostReads  = 512

	readIsQuick = 150 * time.Millisecond  // it makes room for three more
	readIsFine  = 700 * time.Millisecond  // it makes room for one more
	readIsLate  = 1500 * time.Millisecond // it halves the window
)

// readWindow bounds the reads of all restores of an instance. It is safe for concurrent use.
type readWindow struct {
	mu      sync.Mutex // guards the fields below
	size    int
	running int
	waiting []chan struct{} // oldest first; closed to admit
	halved  time.Time       // reads that began before say nothing about the present size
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

// leave ends a read. Only one that has brought its bytes can widen the window.
func (w *readWindow) leave(began time.Time, bytes int, passed bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	each := time.Since(began) / time.Duration(1+bytes>>20)
	switch {
	case began.Before(w.halved):
	case each > readIsLate:
		w.size = max(leastReads, w.size/2)
		w.halved = time.Now()
	case !passed || len(w.waiting) == 0: // a window that is not used up shows nothing about a larger one
	case each < readIsQuick:
		w.size = min(mostReads, w.size+3)
	case each < readIsFine:
		w.size = min(mostReads, w.size+1)
	}
	w.running--
	w.admit()
}

// admit lets waiting reads begin while there is room. The caller holds the lock.
func (w *readWindow) admit() {
	for len(w.waiting) > 0 && w.running < w.size {
		close(w.waiting[0])
		w.waiting = w.waiting[1:]
		w.running++
	}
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
	o.window.leave(began, len(data), err == nil)
	return data, err
}
