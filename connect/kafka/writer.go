package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf"
)

// Kafka deletes the offsets of a group a week after their commit, by default.
const (
	renewFirst = time.Minute
	renewEvery = time.Hour
)

// writer writes one output. Kafka cannot refuse messages by their position, it can only fence. So the position is known only within a session
// that fenced the others before it read it, and any error ends the session.
type writer struct {
	id, topic string
	opts      []kgo.Opt
	life      context.Context

	busy    chan struct{} // holds a token during a turn; guards the fields below
	session *session      // nil after an error
	at      sheaf.MessagePosition
	fenced  bool    // another writer has taken over
	dialer  *dialer // nil before the first session
	trouble trouble
}

// turn calls do while nothing else uses the writer.
func (w *writer) turn(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(w.life, cancel)()
	select {
	case w.busy <- struct{}{}:
		defer func() { <-w.busy }()
	case <-ctx.Done():
		return ctx.Err()
	}
	err := do(ctx)
	if err != nil {
		w.hangUp()
	}
	if errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) {
		w.fenced = true
		return fmt.Errorf("another writer has taken over, or the transaction took too long; if this repeats, give each app its own id: %w", err)
	}
	return err
}

func (w *writer) hangUp() {
	if w.session != nil {
		w.session.close()
		w.session = nil
	}
}

func (w *writer) fence(ctx context.Context) error {
	w.hangUp()
	w.fenced = false
	if w.dialer == nil {
		if err := w.readOptions(); err != nil {
			return err
		}
	}
	s, err := openSession(ctx, w.id, w.topic, slices.Concat(w.opts, []kgo.Opt{kgo.DialTLSConfig(nil), kgo.Dialer(w.dialer.dial)}))
	if err == nil {
		w.session = s
	}
	return err
}

// readOptions takes over the way in which the program's options connect, which includes TLS.
func (w *writer) readOptions() error {
	client, err := newClient(append(slices.Clone(w.opts), kgo.TransactionalID(w.id)))
	if err != nil {
		return err
	}
	defer client.Close()
	warnOfIgnored(nil, client, "options of the Kafka client have no effect on a sink", ignoredBySink(w.opts))
	w.dialer = &dialer{connect: option[func(context.Context, string, string) (net.Conn, error)](client, kgo.Dialer), last: map[string]greeting{}}
	return nil
}

func (w *writer) resume(ctx context.Context) (err error) {
	if err = w.fence(ctx); err == nil {
		w.at, err = w.session.position(ctx)
	}
	return err
}

// run keeps the position from expiring, and closes the writer at the end of its life.
func (w *writer) run() {
	for wait := renewFirst; pause(w.life, wait); wait = renewEvery {
		_ = w.turn(w.life, w.renew) // if it fails for a week, the next Resume shows that
	}
	w.busy <- struct{}{}
	w.hangUp()
}

func (w *writer) renew(ctx context.Context) error {
	if w.fenced {
		return nil
	}
	if w.session == nil {
		if err := w.resume(ctx); err != nil {
			return err
		}
	}
	return w.session.writePosition(ctx, w.at)
}
