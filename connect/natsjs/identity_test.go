//go:build slow

package natsjs_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/natsjs"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
)

// moving is a client to which streams report another time of creation, as on servers up to 2.14.5.
type moving struct {
	jetstream.JetStream
	created atomic.Pointer[time.Time]
}

func (m *moving) Stream(ctx context.Context, name string) (jetstream.Stream, error) {
	s, err := m.JetStream.Stream(ctx, name)
	if created := m.created.Load(); err == nil && created != nil {
		s.CachedInfo().Created = *created
	}
	return s, err
}

// movable returns a function that moves the stream's time of creation to the present.
func (b *bed) movable() (move func()) {
	m := &moving{JetStream: b.js}
	b.js = m
	return func() { m.created.Store(new(time.Now())) }
}

// attach attaches a source to a new instance on a store, and closes that once a position is sealed.
func (b *bed) attach(dir, name string, s sheaf.Source[int], sealed uint64) error {
	in, err := sheaf.Open(b.Context(), sheaf.Config{State: backend.Local(dir), Epoch: 20 * time.Millisecond}, sheaf.App[int, int, int]{
		Name: "nothing", KeyOf: func(int) int { return 0 }, Update: func(*sheaf.Turn, *int, int) error { return nil },
	})
	b.Must(err)
	defer func() { b.Must(in.Close(b.Context())) }()
	if _, err := in.Attach(b.Context(), name, s); err != nil {
		return err
	}
	b.retry(func(context.Context) error {
		if cuts := in.Cuts(); len(cuts) == 0 || cuts[0].At < sealed {
			return errors.New("the position is not sealed")
		}
		return nil
	})
	return nil
}

func TestMovedTimeOfCreationIsNoNewLog(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	move := b.movable()
	b.publish("s.n", "1")
	b.Start(b.source(natsjs.Config{}), nil)
	b.AwaitList(b.Sealed, 1)
	move()
	b.publish("s.other", "99") // the gap makes the reader look at the stream
	b.publish("s.n", "2")
	b.AwaitList(b.Sealed, 1, 2)
	b.Stop()
	move()
	b.publish("s.n", "3")
	b.Start(b.source(natsjs.Config{}), nil)
	b.AwaitList(b.Sealed, 1, 2, 3)
}

// An old server moves the time by itself here.
func TestRestartsAndUpdatesKeepSourceAndSink(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.Must(b.Resumed(b.sink(), 0).Emit(b.Context(), connecttest.Messages(0, 11)))
	b.publish("s.other", "99")
	b.Start(b.source(natsjs.Config{}), nil)
	b.AwaitList(b.Sealed, 11)
	b.Stop()
	b.away()()
	b.update(func(c *jetstream.StreamConfig) { c.Description = "updated" })
	b.away()()
	b.Must(b.Resumed(b.sink(), 11).Emit(b.Context(), connecttest.Messages(11, 21)))
	b.Start(b.source(natsjs.Config{}), nil)
	b.AwaitList(b.Sealed, 11, 21)
}

func TestStoreRefusesASecondNameAndARecreatedStream(t *testing.T) {
	t.Parallel()
	b, dir := newBed(t), t.TempDir()
	move := b.movable()
	b.publish("s.n", "1")
	b.Must(b.attach(dir, "first", b.source(natsjs.Config{}), 1))
	move()
	for _, c := range []natsjs.Config{{}, {Start: natsjs.StartAtNewest()}} {
		if e, is := errors.AsType[*sheaf.LogError](b.attach(dir, "second", b.source(c), 0)); !is || e.Name != "first" {
			t.Errorf("got %v for a log that is read under another name", e)
		}
	}
	b.recreate()
	move()
	b.publish("s.n", "1", "2")
	if _, is := errors.AsType[*sheaf.LogError](b.attach(dir, "first", b.source(natsjs.Config{}), 0)); !is {
		t.Error("a recreated stream is read from the position of the former one")
	}
}

func TestRecreatedStreamIsNoticedAfterItsTimeHasMoved(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	move := b.movable()
	b.Must(b.Resumed(b.sink(), 0).Emit(b.Context(), connecttest.Messages(0, 11)))
	running := b.source(natsjs.Config{})
	b.recreate()
	b.publish("s.n", "1")
	move()
	if _, err := running.Open(b.Context(), 1); !errors.Is(err, natsjs.ErrRecreated) {
		t.Errorf("got %v, want ErrRecreated", err)
	}
	b.Resumed(b.sink(), 0)
}

func TestBookmarkOutlivesItsMessagesAndTheTimeOfCreation(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	move := b.movable()
	b.Must(b.Resumed(b.sink(), 0).Emit(b.Context(), connecttest.Messages(0, 11, 12)))
	b.purge()
	b.away()()
	move()
	b.Must(b.Resumed(b.sink(), 12).Emit(b.Context(), connecttest.Messages(12, 21)))
	b.purge()
	move()
	b.Resumed(b.sink(), 21)
}
