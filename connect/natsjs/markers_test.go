//go:build slow

package natsjs_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf/connect/natsjs"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// newMarkingBed has a stream with delete markers. If maxAge is 0, nothing expires by itself.
func newMarkingBed(t *testing.T, maxAge time.Duration) *bed {
	b := newBedWith(t, &server.Options{})
	b.Must(b.js.DeleteStream(b.Context(), "S"))
	b.createWith(jetstream.StreamConfig{MaxAge: maxAge, SubjectDeleteMarkerTTL: time.Second})
	return b
}

// mark appends a message like a delete marker, at a moment that the test chooses.
func (b *bed) mark(subject, data string) {
	header := nats.Header{jetstream.MarkerReasonHeader: {"MaxAge"}}
	_, err := b.js.PublishMsg(b.Context(), &nats.Msg{Subject: subject, Header: header, Data: []byte(data)})
	b.Must(err)
}

// awaitEmptyAt waits until the stream has reached a sequence number, and all of it has expired.
func (b *bed) awaitEmptyAt(end uint64) {
	b.Helper()
	for limit := time.Now().Add(time.Minute); ; <-time.After(50 * time.Millisecond) {
		info, err := b.stream.Info(b.Context())
		b.Must(err)
		if info.State.LastSeq == end && info.State.Msgs == 0 {
			return
		}
		if time.Now().After(limit) {
			b.Fatalf("got %+v, want no messages and the end %d", info.State, end)
		}
	}
}

func TestSinkContinuesAfterDeleteMarkersHaveExpired(t *testing.T) {
	t.Parallel()
	b := newMarkingBed(t, 200*time.Millisecond)
	running := b.Resumed(b.sink(), 0)
	b.Must(running.Emit(b.Context(), connecttest.Messages(0, 11)))
	b.awaitEmptyAt(2)
	b.Must(running.Emit(b.Context(), connecttest.Messages(11, 21, 22)))
	b.awaitEmptyAt(5)
	b.Resumed(b.sink(), 22)
}

func TestExpiredMessageIsNotTakenForADeleteMarker(t *testing.T) {
	t.Parallel()
	b := newMarkingBed(t, 0)
	_ = b.Resumed(b.sink(), 0).Emit(b.Context(), connecttest.Messages(0, 11, -12)) // ends in the middle, as by a crash
	b.Resumed(b.sink(), 11)
	b.mark("s.old", "")
	b.purge()
	_ = b.Resumed(b.sink(), 11).Emit(b.Context(), connecttest.Messages(11, 12, -13))
	b.mark("s.old", "")
	b.purge()
	_, err := b.sink().Resume(b.Context(), connecttest.Output)
	b.wantError(err, "message 3 was deleted", "SetPosition")

	b.Must(b.sink().SetPosition(b.Context(), connecttest.Output, connecttest.Messages(12).After))
	b.mark("s.old", "")
	b.purge()
	b.Resumed(b.sink(), 12)
}

func TestSinkIsFencedAmongDeleteMarkers(t *testing.T) {
	t.Parallel()
	b := newMarkingBed(t, 0)
	old := b.Resumed(b.sink(), 0)
	b.Must(b.Resumed(b.sink(), 0).Emit(b.Context(), connecttest.Messages(0, 11)))
	b.mark("s.old", "")
	if err := old.Emit(b.Context(), connecttest.Messages(0, 11, 12)); !errors.Is(err, natsjs.ErrFenced) {
		t.Errorf("got %v, want ErrFenced", err)
	}
	b.AwaitList(b.read, 11)
}

// hooked is a client that calls a function before it writes to a bucket.
type hooked struct {
	jetstream.JetStream
	before func()
}

type hookedBucket struct {
	jetstream.KeyValue
	before func()
}

func (h hooked) KeyValue(ctx context.Context, name string) (jetstream.KeyValue, error) {
	bucket, err := h.JetStream.KeyValue(ctx, name)
	return hookedBucket{bucket, h.before}, err
}

func (h hookedBucket) Put(ctx context.Context, key string, value []byte) (uint64, error) {
	h.before()
	return h.KeyValue.Put(ctx, key, value)
}

func (h hookedBucket) Update(ctx context.Context, key string, value []byte, revision uint64) (uint64, error) {
	h.before()
	return h.KeyValue.Update(ctx, key, value, revision)
}

// A sink has published, and saves its mark only after its successor has published too, and crashed.
func TestLateMarkHidesNoMessageAmongDeleteMarkers(t *testing.T) {
	t.Parallel()
	b := newMarkingBed(t, 0)
	b.Resumed(b.sink(), 0) // creates the bucket
	late := hooked{b.js, func() {
		if len(b.read()) == 1 {
			_ = b.Resumed(b.sink(), 11).Emit(b.Context(), connecttest.Messages(11, 12, -13))
		}
	}}
	old := b.Resumed(natsjs.NewSink(late, "S", natsjs.ToJSON[connecttest.Number]("s.n")), 0)
	_ = old.Emit(b.Context(), connecttest.Messages(0, 11))
	b.Resumed(b.sink(), 12)
}

func TestSinkPublishesWhileDeleteMarkersArrive(t *testing.T) {
	t.Parallel()
	newMarkingBed(t, 0).publishAmongMarkers()
}

func TestSinkPublishesWhileDeleteMarkersArriveOnReplicas(t *testing.T) {
	slowtest.Mark(t, "three servers elect a leader")
	t.Parallel()
	config := jetstream.StreamConfig{Replicas: 3, AllowAtomicPublish: true, SubjectDeleteMarkerTTL: time.Second}
	newCluster(t, config).publishAmongMarkers()
}

// publishAmongMarkers answers some messages of a sink with a marker, which lands within the same
// batch or just after it.
func (b *bed) publishAmongMarkers() {
	conn := b.js.Conn()
	_, err := conn.Subscribe("s.n", func(m *nats.Msg) {
		if n, _ := strconv.Atoi(string(m.Data)); n%50 == 0 {
			_ = conn.PublishMsg(&nats.Msg{Subject: "s.old", Header: nats.Header{jetstream.MarkerReasonHeader: {"MaxAge"}}})
		}
	})
	b.Must(err)
	b.Start(nil, b.sink())
	var all []int
	for n := range 400 {
		all = append(all, n+1)
	}
	for some := range slices.Chunk(all, 80) {
		b.Send(some...)
	}
	b.AwaitList(b.read, all...)
}

func TestDeleteMarkersReachNoDecoder(t *testing.T) {
	t.Parallel()
	b := newMarkingBed(t, 0)
	r := b.reader(b.source(natsjs.Config{}))
	_, err := b.js.Publish(b.Context(), "s.n", []byte("1"), jetstream.WithMsgTTL(time.Second))
	b.Must(err)
	b.awaitEmptyAt(2)
	b.mark("s.n", "3") // no marker, since it has data
	b.mark("s.n", "")
	if got, at, err := b.catchUp(r); fmt.Sprint(got) != "[1 3]" || at != 4 || err != nil {
		t.Errorf("got %v up to %d, and %v; want 1 and 3, up to 4", got, at, err)
	}
}
