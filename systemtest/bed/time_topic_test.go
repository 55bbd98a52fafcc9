//go:build slow

package bed_test

import (
	"context"
	"errors"
	"io"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf"
)

// topic is a log whose reader says each second that it is caught up, as that of Kafka does.
type topic[E any] struct {
	connects time.Duration // for how long Open takes

	mu      sync.Mutex // guards the fields below
	events  []E
	isDown  bool
	hasEnd  bool          // its reader ends behind the events, as that of a file does
	changed chan struct{} // closed and replaced with each change
}

func newTopic[E any](connects time.Duration) *topic[E] {
	return &topic[E]{connects: connects, changed: make(chan struct{})}
}

func (b *topic[E]) change(how func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	how()
	close(b.changed)
	b.changed = make(chan struct{})
}

func (b *topic[E]) add(events ...E)     { b.change(func() { b.events = append(b.events, events...) }) }
func (b *topic[E]) setDown(isDown bool) { b.change(func() { b.isDown = isDown }) }
func (b *topic[E]) setEnd(hasEnd bool)  { b.change(func() { b.hasEnd = hasEnd }) }

// Log implements [sheaf.Source].
func (*topic[E]) Log() string { return "broker" }

// Open implements [sheaf.Source].
func (b *topic[E]) Open(ctx context.Context, at uint64) (sheaf.Reader[E], error) {
	select {
	case <-time.After(b.connects):
		return &topicReader[E]{b, int(at)}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type topicReader[E any] struct {
	of *topic[E]
	at int
}

var errBrokerDown = errors.New("the broker is down")

// Read implements [sheaf.Reader].
func (r *topicReader[E]) Read(ctx context.Context, into []E, _ []uint64) (int, error) {
	for hasWaited := false; ; hasWaited = true {
		n, changed, err := r.take(into)
		if n > 0 || err != nil {
			return n, err
		}
		if hasWaited {
			return 0, &sheaf.Progress{Position: uint64(r.at), CaughtUp: time.Now()}
		}
		select {
		case <-changed:
		case <-time.After(time.Second):
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
}

func (r *topicReader[E]) take(into []E) (n int, changed <-chan struct{}, _ error) {
	b := r.of
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.isDown {
		return 0, nil, errBrokerDown
	}
	n = copy(into, b.events[r.at:])
	r.at += n
	switch {
	case n == 0 && b.hasEnd:
		return 0, nil, io.EOF
	case n > 0 && r.at == len(b.events):
		return n, nil, &sheaf.Progress{Position: uint64(r.at), CaughtUp: time.Now()}
	}
	return n, b.changed, nil
}

// Close implements [sheaf.Reader].
func (*topicReader[E]) Close() error { return nil }
