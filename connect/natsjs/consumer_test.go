//go:build slow

package natsjs_test

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/natsjs"
)

func (b *bed) publishMsg(data string, h nats.Header) {
	_, err := b.js.PublishMsg(b.Context(), &nats.Msg{Subject: "s.n", Data: []byte(data), Header: h})
	b.Must(err)
}

func (b *bed) sourceOf(decode func(jetstream.Msg) (int, error)) sheaf.Source[int] {
	s, err := natsjs.Open(b.Context(), b.js, natsjs.Config{Stream: "S"}, decode)
	b.Must(err)
	return s
}

func TestSourceKeepsTheLimitsForConsumers(t *testing.T) {
	t.Parallel()
	b := newBedWith(t, &server.Options{JetStreamLimits: server.JSLimitOpts{MaxRequestBatch: 2, MaxAckPending: 1}})
	b.update(func(c *jetstream.StreamConfig) {
		c.ConsumerLimits = jetstream.StreamConsumerLimits{InactiveThreshold: 30 * time.Second, MaxAckPending: 1}
	})
	b.publish("s.n", "1", "2", "3", "4", "5")
	b.Start(b.source(natsjs.Config{}), nil)
	b.AwaitList(b.Sealed, 1, 2, 3, 4, 5)
}

func TestRefusedPullRequestIsNamed(t *testing.T) {
	t.Parallel()
	b := newBedWith(t, &server.Options{MaxPayload: 64 << 10})
	r := b.reader(b.source(natsjs.Config{}))
	c, err := b.stream.Consumer(b.Context(), <-b.stream.ConsumerNames(b.Context()).Name())
	b.Must(err)
	config := c.CachedInfo().Config
	config.MaxRequestBatch = 1
	_, err = b.stream.UpdateConsumer(b.Context(), config)
	b.Must(err)
	b.publish("s.n", slices.Repeat([]string{"1" + strings.Repeat(" ", 60_000)}, 20)...) // more than the first request asks for
	_, _, err = b.catchUp(r)
	b.wantError(err, "MaxRequestBatch")
}

func TestTooManyConsumersAreAProblem(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.Must(b.js.DeleteStream(b.Context(), "S"))
	b.createWith(jetstream.StreamConfig{MaxConsumers: 1})
	b.reader(b.source(natsjs.Config{}))
	_, err := b.source(natsjs.Config{}).Open(b.Context(), 0)
	b.wantError(err, "raise MaxConsumers")
}

func TestMessagesThatNoConsumerBringsAreRead(t *testing.T) {
	t.Parallel()
	o := &server.Options{}
	b := newBedWith(t, o)
	b.publish("s.n", "1", strings.Repeat("2", 900_000), "333")
	b.publishMsg("", nats.Header{"Status": {"paid"}})
	b.publishMsg("", nats.Header{"Status": {"100"}})
	b.publish("s.n", "4444")
	b.publishMsg("", nats.Header{"Status": {"paid"}})
	o.MaxPayload = 10_000
	b.away()()
	got, _, err := b.catchUp(b.reader(b.sourceOf(func(m jetstream.Msg) (int, error) { return len(m.Data()) + 10*len(m.Headers().Get("Status")), nil })))
	if want := []int{1, 900_000, 3, 40, 30, 4, 40}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestWaitingReaderCountsHeaders(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	for range 300 {
		b.publishMsg("1", nats.Header{"Trace": {strings.Repeat("x", 60_000)}})
	}
	r := b.reader(b.source(natsjs.Config{}))
	for before := uint64(0); before < 4<<20 || before != b.js.Conn().Stats().InBytes; {
		before = b.js.Conn().Stats().InBytes
		<-time.After(300 * time.Millisecond)
	}
	if got := b.js.Conn().Stats().InBytes; got > 8<<20 {
		t.Errorf("a reader that is not read has fetched %d bytes", got)
	}
	if got, _, err := b.catchUp(r); len(got) != 300 {
		t.Errorf("got %d events, %v", len(got), err)
	}
}

func TestRejectedMessageHasItsSubjectAndHeaders(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.publishMsg("x", nats.Header{"B": {"2", "3"}, "A": {"1"}})
	_, _, err := b.catchUp(b.reader(b.sourceOf(func(jetstream.Msg) (int, error) { panic("boom") })))
	want := []sheaf.Header{{Name: "A", Value: []byte("1")}, {Name: "B", Value: []byte("2")}, {Name: "B", Value: []byte("3")}}
	if e, is := errors.AsType[*sheaf.UndecodableError](err); !is || string(e.Key) != "s.n" || string(e.Data) != "x" || !reflect.DeepEqual(e.Headers, want) {
		t.Errorf("got %#v", err)
	}
	b.wantError(err, "the decoder panicked: boom")
}

func TestHangingDecoderIsAProblemAndItsContextEnds(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.publish("s.n", "1")
	ended, calls := make(chan struct{}), atomic.Int32{}
	s := b.sourceOf(func(m jetstream.Msg) (int, error) {
		switch ctx := natsjs.ContextOf(m); calls.Add(1) {
		case 1:
			<-ctx.Done()
			close(ended)
			return 0, ctx.Err()
		case 2:
			return 0, fmt.Errorf("%w: 503", sheaf.ErrTryAgain)
		}
		return 1, nil
	})
	b.Start(s, nil)
	_ = b.AwaitProblem("the decoder of a NATS source")
	b.Crash()
	<-ended
	b.Start(s, nil)
	b.AwaitList(b.Sealed, 1)
}

// deaf is a client whose first request for a stream is lost, as to a server that hangs.
type deaf struct {
	jetstream.JetStream
	lost atomic.Bool
}

func (d *deaf) Stream(ctx context.Context, name string) (jetstream.Stream, error) {
	if !d.lost.Swap(true) {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return d.JetStream.Stream(ctx, name)
}

func TestLostRequestIsSentAgain(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.js = &deaf{JetStream: b.js}
	_, err := b.sink().Resume(b.Context(), "numbers")
	b.Must(err)
}
