//go:build slow

package outages_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

const (
	requestTakes = 20 * time.Millisecond
	requestRate  = 100e6 // bytes a second
	memberRate   = 400e6
)

// way is one member's way to the store.
type way struct {
	backend.Objects
	extra atomic.Int64                  // added to the time of each request
	shut  atomic.Pointer[chan struct{}] // requests wait until this is closed
	blind atomic.Bool                   // reads fail
	link  chan struct{}                 // holds a token while a large request has the member's link

	mu   sync.Mutex // guards the state of tail
	tail *rand.Rand // draws the slow requests; nil if there are none

	gets, read atomic.Int64 // requests, and their bytes
	denied     atomic.Int64 // reads of segments that have failed because it was blind
}

func newWay(objects backend.Objects) *way {
	return &way{Objects: objects, link: make(chan struct{}, 1)}
}

// ReadsDurable says what the store of a bucket says; see layout.ReadsDurable.
func (*way) ReadsDurable() bool { return true }

// close lets requests hang.
func (w *way) close() (open func()) {
	opened := make(chan struct{})
	w.shut.Store(&opened)
	return func() { close(opened) }
}

// travel takes half the time of a request, and that of some bytes.
func (w *way) travel(ctx context.Context, bytes int) error {
	if opened := w.shut.Load(); opened != nil {
		select {
		case <-*opened:
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Minute):
			return errors.New("the store does not answer")
		}
	}
	if bytes > 64<<10 {
		w.link <- struct{}{}
		<-time.After(time.Duration(bytes) * time.Second / memberRate)
		<-w.link
	}
	half := (requestTakes+time.Duration(w.extra.Load()))/2 + w.delay()
	select {
	case <-time.After(half + time.Duration(bytes)*time.Second/requestRate):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// delay draws the tail of half a request: one request in fifty takes up to a second longer.
func (w *way) delay() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.tail == nil || w.tail.IntN(100) > 0 {
		return 0
	}
	return time.Duration(w.tail.Int64N(int64(time.Second)))
}

// do makes a request that brings nothing back.
func (w *way) do(ctx context.Context, bytes int, request func() error) error {
	if err := w.travel(ctx, bytes); err != nil {
		return err
	}
	err := request()
	if lost := w.travel(ctx, 0); lost != nil {
		return errors.Join(backend.ErrUnknown, lost)
	}
	return err
}

// Create implements [backend.Objects].
func (w *way) Create(ctx context.Context, key string, data []byte) error {
	return w.do(ctx, len(data), func() error { return w.Objects.Create(ctx, key, data) })
}

// Put implements [backend.Objects].
func (w *way) Put(ctx context.Context, key string, data []byte) error {
	return w.do(ctx, len(data), func() error { return w.Objects.Put(ctx, key, data) })
}

// Delete implements [backend.Objects].
func (w *way) Delete(ctx context.Context, key string) error {
	return w.do(ctx, 0, func() error { return w.Objects.Delete(ctx, key) })
}

// List implements [backend.Objects].
func (w *way) List(ctx context.Context, prefix string, yield func(string, int64) bool) error {
	return w.do(ctx, 0, func() error { return w.Objects.List(ctx, prefix, yield) })
}

// Get implements [backend.Objects].
func (w *way) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	w.gets.Add(1)
	if err := w.travel(ctx, 0); err != nil {
		return nil, err
	}
	if w.blind.Load() {
		if strings.HasPrefix(key, layout.Segment) {
			w.denied.Add(1)
		}
		return nil, errors.New("access denied")
	}
	data, err := w.Objects.Get(ctx, key, part)
	w.read.Add(int64(len(data)))
	if lost := w.travel(ctx, len(data)); lost != nil {
		return nil, lost
	}
	return data, err
}
