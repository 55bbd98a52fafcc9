package sheaftest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf"
)

// sentName is the name of the source with the events of [Cluster.Send].
const sentName = "sent"

// sentLog is a source to which a test appends. It keeps the events encoded, so that its readers share no memory.
type sentLog[E any] struct {
	codec  sheaf.Codec[E]
	events []E // used by the test alone

	mu       sync.Mutex // guards the fields below
	encoded  []string
	ended    bool
	more     chan struct{}  // closed and replaced when events are appended
	caughtUp sheaf.Progress // as of the last call of catchUp
}

func newSentLog[E any](codec sheaf.Codec[E]) *sentLog[E] {
	return &sentLog[E]{codec: codec, more: make(chan struct{})}
}

func (l *sentLog[E]) append(events []E) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		return errors.New("the log has ended: call Send before End")
	}
	for i := range events {
		b, err := encode("event", l.codec, &events[i])
		if err != nil {
			return err
		}
		l.events, l.encoded = append(l.events, events[i]), append(l.encoded, b)
	}
	close(l.more)
	l.more = make(chan struct{})
	return nil
}

// catchUp lets the readers say that the log has no more events at this time, as those of a broker do.
func (l *sentLog[E]) catchUp() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		return
	}
	l.caughtUp = sheaf.Progress{Position: uint64(len(l.encoded)), CaughtUp: time.Now()}
	close(l.more)
	l.more = make(chan struct{})
}

func (l *sentLog[E]) progress() sheaf.Progress {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.caughtUp
}

func (l *sentLog[E]) end() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.ended {
		l.ended = true
		close(l.more)
		l.more = nil
	}
}

// after returns the events behind a position, and a channel that is closed when more follow; nil if none will.
func (l *sentLog[E]) after(at uint64) ([]string, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.encoded[at:], l.more
}

// Log implements [sheaf.Source].
func (l *sentLog[E]) Log() string { return "events of sheaftest" }

// Open implements [sheaf.Source].
func (l *sentLog[E]) Open(_ context.Context, at uint64) (sheaf.Reader[E], error) {
	if all, _ := l.after(0); at > uint64(len(all)) {
		return nil, fmt.Errorf("opened at %d of %d events", at, len(all))
	}
	return &sentReader[E]{l, at}, nil
}

// liveLog is a sentLog for whose backlog timers wait.
type liveLog[E any] struct{ *sentLog[E] }

// End implements [sheaf.Ender].
func (l liveLog[E]) End() uint64 {
	all, _ := l.after(0)
	return uint64(len(all))
}

type sentReader[E any] struct {
	log *sentLog[E]
	at  uint64
}

func (r *sentReader[E]) Read(ctx context.Context, into []E, _ []uint64) (n int, err error) {
	all, more := r.log.after(r.at)
	for ; len(all) == 0; all, more = r.log.after(r.at) {
		if more == nil {
			return 0, io.EOF
		}
		select {
		case <-more:
			if p := r.log.progress(); p.Position == r.at && !p.CaughtUp.IsZero() {
				return 0, &p
			}
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	for ; n < min(len(into), len(all)); n++ {
		e, err := decode("event", r.log.codec, all[n])
		if err != nil {
			return n, err
		}
		into[n] = *e
		r.at++
	}
	return n, nil
}

func (r *sentReader[E]) Close() error { return nil }
