//go:build slow

package natsjs_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/natsjs"
)

func TestStartAtNewestStaysWhereItWasFirst(t *testing.T) {
	t.Parallel()
	b, c := newBed(t), natsjs.Config{Start: natsjs.StartAtNewest()}
	b.publish("s.n", "1", "2")
	s := b.source(c)
	b.publish("s.n", "3")
	for range 2 {
		events := make([]int, 1)
		for r := b.reader(s); events[0] == 0; {
			if _, err := r.Read(b.Context(), events, make([]uint64, 1)); err != nil && !errors.As(err, new(*sheaf.Progress)) {
				t.Fatal(err)
			}
		}
		if events[0] != 3 {
			t.Errorf("a reader at position 0 begins with %d", events[0])
		}
	}
	b.Start(s, nil)
	b.AwaitList(b.Sealed, 3)
	for i, c := range []natsjs.Config{c, {}, {Log: s.Log()}} {
		b.Crash()
		b.publish("s.n", "4")
		b.Start(b.source(c), nil)
		b.AwaitList(b.Sealed, []int{3, 4, 4, 4}[:i+2]...)
	}
}

func TestStartSurvivesACrashBeforeTheFirstSeal(t *testing.T) {
	t.Parallel()
	b, c := newBed(t), natsjs.Config{Start: natsjs.StartAtNewest()}
	b.publish("s.n", "1")
	s := b.source(c)
	back := b.away() // so nothing is read
	b.Start(s, nil)
	b.Crash()
	back()
	b.publish("s.n", "2")
	b.Start(nil, nil)
	b.Send(7) // epochs pass before the source is attached again
	b.Crash()
	b.Start(b.source(c), nil)
	b.publish("s.n", "3")
	b.AwaitList(b.Sealed, 7, 2, 3)
}

func TestStartAtTime(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.publish("s.n", "1", "2", "3", "4", "5", "6")
	timeOf := func(sequence uint64) time.Time {
		m, err := b.stream.GetMsg(b.Context(), sequence)
		b.Must(err)
		return m.Time
	}
	cases := map[time.Time][]int{
		timeOf(1).Add(-time.Hour): {2, 3, 5, 6}, timeOf(3): {3, 5, 6}, timeOf(4): {5, 6}, timeOf(5).Add(1): {6}, timeOf(6).Add(1): nil,
	}
	b.Must(errors.Join(b.stream.DeleteMsg(b.Context(), 1), b.stream.DeleteMsg(b.Context(), 4)))
	var reading sync.WaitGroup
	defer reading.Wait()
	for at, want := range cases {
		r := b.reader(b.source(natsjs.Config{Start: natsjs.StartAtTime(at)}))
		reading.Go(func() {
			if got, _, err := b.catchUp(r); err != nil || !slices.Equal(got, want) {
				t.Errorf("got %v, %v; want %v", got, err, want)
			}
		})
	}
}

func TestStartAtConsumerReplacesIt(t *testing.T) {
	t.Parallel()
	for name, fetched := range map[string]int{"all acknowledged": 2, "one pending": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, c := newBed(t), natsjs.Config{Start: natsjs.StartAtConsumer("old")}
			if err := b.attach(t.TempDir(), "numbers", b.source(c), 0); !errors.Is(err, natsjs.ErrConfig) {
				t.Errorf("got %v without the consumer, want ErrConfig", err)
			}
			b.publish("s.n", "1", "2", "3", "4")
			old, err := b.stream.CreateConsumer(b.Context(), jetstream.ConsumerConfig{Durable: "old"})
			b.Must(err)
			for i := range fetched {
				m, err := old.Next()
				if b.Must(err); i < 2 {
					b.Must(m.DoubleAck(b.Context()))
				}
			}
			b.Start(b.source(c), nil)
			b.AwaitList(b.Sealed, 3, 4)
			b.Stop()
			b.Must(b.stream.DeleteConsumer(b.Context(), "old"))
			b.publish("s.n", "5")
			b.Start(b.source(c), nil)
			b.AwaitList(b.Sealed, 3, 4, 5)
		})
	}
}

func TestLongestLogHasRoomForItsStart(t *testing.T) {
	t.Parallel()
	b, dir := newBed(t), t.TempDir()
	c := natsjs.Config{Stream: "S", Subjects: []string{"s." + strings.Repeat("x", 196)}, Start: natsjs.StartAtNewest()}
	for i := range uint64(2) {
		b.publish(c.Subjects[0], "1")
		s, err := natsjs.Open(b.Context(), b.js, c, natsjs.FromJSON[int])
		b.Must(err)
		b.Must(b.attach(dir, "numbers", s, i+1))
	}
}
