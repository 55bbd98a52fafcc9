//go:build slow

package natsjs_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf/connect/natsjs"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// spoiling returns a sink whose encoder changes the message of a number.
func (b *bed) spoiling(bad int, spoil func(*nats.Msg)) *natsjs.Sink[connecttest.Number] {
	return natsjs.NewSink(b.js, "S", func(n connecttest.Number) (*nats.Msg, error) {
		m := &nats.Msg{Subject: "s.n", Data: fmt.Append(nil, int(n)), Header: nats.Header{}}
		if int(n) == bad {
			spoil(m)
		}
		return m, nil
	})
}

// meetBadMessages passes each kind of bad message to a sink, between two sound ones.
func (b *bed) meetBadMessages() {
	at, want := 0, []int(nil)
	for reason, spoil := range map[string]func(*nats.Msg){
		"max_control_line":  func(m *nats.Msg) { m.Subject = "s." + strings.Repeat("x", 4080) },
		"empty token":       func(m *nats.Msg) { m.Subject = "s..n" },
		"white space":       func(m *nats.Msg) { m.Subject = "s.n\r\nPING" },
		"lacks that":        func(m *nats.Msg) { m.Subject = "elsewhere" },
		"maximum payload":   func(m *nats.Msg) { m.Data = make([]byte, 1<<20) },
		"header size":       func(m *nats.Msg) { m.Header.Set("Trace", strings.Repeat("secret", 12_000)) },
		"headers":           func(m *nats.Msg) { m.Header.Set("a: b", "secret") },
		"encoder panicked:": func(*nats.Msg) { panic("boom") },
	} {
		first := at/10*10 + 11
		m := connecttest.Messages(at, first, first+1, first+2)
		err := b.Resumed(b.spoiling(first+1, spoil), at).Emit(b.Context(), m)
		if b.wantError(err, "message "+m.All[1].Position.String(), reason); len(fmt.Sprint(err)) > 1000 || strings.Contains(fmt.Sprint(err), "secret") {
			b.Errorf("the error quotes too much: %.2000v", err)
		}
		at, want = first, append(want, first)
	}
	b.Resumed(b.sink(), at)
	b.AwaitList(b.read, want...)
}

func TestBadMessageIsNamedAndHarmsNoOther(t *testing.T) {
	t.Parallel()
	newBed(t).meetBadMessages()
}

func TestBadMessageInAnAtomicBatchIsNamed(t *testing.T) {
	slowtest.Mark(t, "a batch may wait for an answer that does not come")
	t.Parallel()
	newCluster(t, jetstream.StreamConfig{Replicas: 3, AllowAtomicPublish: true}).meetBadMessages()
}

func TestEverySubjectThatTheSinkAllowsFitsTheServer(t *testing.T) {
	t.Parallel()
	for _, line := range []int{512, 8192} {
		b := newBedWith(t, &server.Options{MaxControlLine: int32(line)})
		b.connect(nats.CustomInboxPrefix(strings.Repeat("inbox", 20)))
		length := line
		s := b.spoiling(11, func(m *nats.Msg) { m.Subject, m.Data = "s."+strings.Repeat("x", length-2), make([]byte, 1_000_000) })
		s.MaxControlLine = line
		for ; b.Resumed(s, 0).Emit(b.Context(), connecttest.Messages(0, 11)) != nil; length -= 5 {
			if length < line-160 || b.js.Conn().IsClosed() {
				t.Fatalf("a subject of %d bytes does not fit into %d: %v", length, line, b.js.Conn().LastError())
			}
		}
	}
}

func TestSinkRefusesAStreamWithoutAcknowledgements(t *testing.T) {
	t.Parallel()
	b := newBed(t)
	b.update(func(c *jetstream.StreamConfig) { c.NoAck = true })
	if _, err := b.sink().Resume(b.Context(), connecttest.Output); !errors.Is(err, natsjs.ErrConfig) {
		t.Errorf("got %v, want ErrConfig", err)
	}
}

// republishing makes the stream republish its messages, and returns a stream with a subject.
func (b *bed) republishing(replicas int, r jetstream.RePublish, subject string) (audit jetstream.Stream) {
	b.Must(b.js.DeleteStream(b.Context(), "S"))
	b.createWith(jetstream.StreamConfig{Replicas: replicas, RePublish: &r})
	b.retry(func(ctx context.Context) (err error) {
		audit, err = b.js.CreateStream(ctx, jetstream.StreamConfig{Name: "AUDIT", Subjects: []string{subject}, Replicas: replicas})
		return err
	})
	return audit
}

func TestRepublishedMessagesAreStoredAndStillFenced(t *testing.T) {
	t.Parallel()
	newBed(t).republishToAStream(1)
}

func TestReplicasStoreRepublishedMessagesAndStillFence(t *testing.T) {
	slowtest.Mark(t, "four streams elect their leaders")
	t.Parallel()
	newCluster(t, jetstream.StreamConfig{Replicas: 3}).republishToAStream(3)
}

func (b *bed) republishToAStream(replicas int) {
	audit := b.republishing(replicas, jetstream.RePublish{Source: "s.>", Destination: "audit.>"}, "audit.*")
	b.meetStranger()
	if info, err := audit.Info(b.Context()); err != nil || info.State.Msgs != 5 {
		b.Errorf("got %+v, %v; want four messages of the sink and one of the stranger", info, err)
	}
}

func TestSinkRefusesOnlyAListenerThatWouldDropItsMessages(t *testing.T) {
	t.Parallel()
	for subject, refused := range map[string]bool{"audit.n": true, "audit.other": false} {
		t.Run(subject, func(t *testing.T) {
			t.Parallel()
			b := newBed(t)
			b.republishing(1, jetstream.RePublish{Source: "s.*", Destination: "audit.{{wildcard(1)}}"}, subject)
			b.publish(subject, "99")
			err := b.Resumed(b.sink(), 0).Emit(b.Context(), connecttest.Messages(0, 11, 12))
			if errors.Is(err, natsjs.ErrConfig) != refused || len(b.read()) == 0 != refused {
				t.Errorf("got %v, and the stream has %v", err, b.read())
			}
		})
	}
}

// Users have granted only these permissions, so the sink must need no more.
func TestReleasedPermissionsAreEnough(t *testing.T) {
	t.Parallel()
	const password = "s3cr3t"
	b := newBedWith(t, &server.Options{NoAuthUser: "admin", Users: []*server.User{{Username: "admin"}, {
		Username: "app", Password: password, Permissions: &server.Permissions{Publish: &server.SubjectPermission{Allow: []string{
			"$JS.API.STREAM.INFO.S", "$JS.API.STREAM.MSG.GET.S", "$JS.API.CONSUMER.CREATE.S.>", "$JS.API.CONSUMER.MSG.NEXT.S.*", "$JS.API.CONSUMER.DELETE.S.*",
			"s.n", "$KV.sheaf_positions.>", "$JS.API.STREAM.INFO.KV_sheaf_positions", "$JS.API.DIRECT.GET.KV_sheaf_positions.>",
			"$JS.API.INFO", "$JS.API.STREAM.CREATE.KV_sheaf_positions",
		}}},
	}}})
	b.update(func(c *jetstream.StreamConfig) {
		c.RePublish = &jetstream.RePublish{Source: "s.>", Destination: "live.>"}
	})
	b.connect(nats.UserInfo("app", password), nats.ErrorHandler(func(*nats.Conn, *nats.Subscription, error) {}))
	move := b.movable()
	b.Must(b.Resumed(b.sink(), 0).Emit(b.Context(), connecttest.Messages(0, 11, 12)))
	b.purge()
	move()
	b.Must(b.Resumed(b.sink(), 12).Emit(b.Context(), connecttest.Messages(12, 21)))
	b.Start(b.source(natsjs.Config{Start: natsjs.StartAtTime(b.stream.CachedInfo().Created)}), nil)
	b.AwaitList(b.Sealed, 21)
}
