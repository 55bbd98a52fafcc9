//go:build slow

package natsjs_test

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/natsjs"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedPositionsContinue opens the store and the server's files that each release left at a crash. The sink has its
// position in two places, and each case leaves only one of them up to date.
func TestReleasedPositionsContinue(t *testing.T) {
	t.Parallel()
	// The process died after it had published a message, and before it wrote the bucket.
	releasetest.Script{
		Name: "headers",
		Write: func(t *testing.T, dir string) {
			s := startReleasedServer(t, dir)
			s.createStreams()
			c, earlier := s.connector(nil), []byte(nil)
			c.Midway = func(*releasetest.Instance) { earlier = s.awaitMark(releasetest.Delivered - 1) }
			c.Write(t, dir)
			_, err := s.bucket().Put(t.Context(), s.markKey(), earlier)
			releasetest.Must(t, err)
		},
		Continue: func(t *testing.T, dir, release string) {
			s := startReleasedServer(t, dir)
			if release == "v0.2.0" {
				s.awaitMark(releasetest.Delivered - 1)
			}
			s.connector(nil).Continue(t, dir)
		},
	}.Run(t)

	// The messages expire before the next start.
	releasetest.Script{
		Name: "bucket",
		Write: func(t *testing.T, dir string) {
			s := startReleasedServer(t, dir)
			s.createStreams()
			s.connector(nil).Write(t, dir)
		},
		Continue: func(t *testing.T, dir, release string) {
			s := startReleasedServer(t, dir)
			if release == "v0.2.0" {
				s.awaitMark(releasetest.Delivered)
			}
			expired := s.published()
			releasetest.Must(t, s.out().Purge(t.Context()))
			s.connector(expired).Continue(t, dir)
		},
	}.Run(t)
}

// releasedServer is a NATS server with its files in a folder. The source reads the stream IN, and the sink writes OUT.
type releasedServer struct {
	t  *testing.T
	js jetstream.JetStream
}

func startReleasedServer(t *testing.T, dir string) releasedServer {
	s, err := server.NewServer(&server.Options{DontListen: true, JetStream: true, NoSigs: true, StoreDir: filepath.Join(dir, "server")})
	releasetest.Must(t, err)
	s.Start()
	t.Cleanup(func() {
		s.Shutdown()
		s.WaitForShutdown()
	})
	if !s.ReadyForConnections(time.Minute) {
		t.Fatal("the server does not start")
	}
	conn, err := nats.Connect("", nats.InProcessServer(s), nats.Timeout(time.Minute), nats.MaxReconnects(-1))
	releasetest.Must(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn, jetstream.WithDefaultTimeout(time.Minute))
	releasetest.Must(t, err)
	return releasedServer{t, js}
}

func (s releasedServer) createStreams() {
	for name, subject := range map[string]string{"IN": "in.>", "OUT": "out"} {
		_, err := s.js.CreateStream(s.t.Context(), jetstream.StreamConfig{Name: name, Subjects: []string{subject}})
		releasetest.Must(s.t, err)
	}
}

// connector returns the source and the sink. Expired lists the numbers that consumers got and that the stream no longer has.
func (s releasedServer) connector(expired []int) releasetest.Connector {
	t := s.t
	return releasetest.Connector{
		Append: func(n int) {
			for _, subject := range []string{"in.other", fmt.Sprint("in.", n%2)} { // the positions have gaps
				_, err := s.js.Publish(t.Context(), subject, fmt.Append(nil, n))
				releasetest.Must(t, err)
			}
		},
		Attach: func(in *releasetest.Instance) {
			source, err := natsjs.Open(t.Context(), s.js, natsjs.Config{Stream: "IN", Subjects: []string{"in.1", "in.0"}}, natsjs.FromJSON[int])
			releasetest.Must(t, err)
			_, err = in.Attach(t.Context(), "numbers", source)
			releasetest.Must(t, err)
		},
		Sink:  func() sheaf.Sink[int] { return natsjs.NewSink(s.js, "OUT", natsjs.ToJSON[int]("out")) },
		Taken: func() []int { return slices.Concat(expired, s.published()) },
	}
}

func (s releasedServer) out() jetstream.Stream {
	stream, err := s.js.Stream(s.t.Context(), "OUT")
	releasetest.Must(s.t, err)
	return stream
}

// published reads the sink's stream as a consumer does who relies on the headers.
func (s releasedServer) published() (all []int) {
	stream := s.out()
	for sequence := uint64(1); ; {
		m, err := stream.GetMsg(s.t.Context(), sequence, jetstream.WithGetMsgSubject("out"))
		if errors.Is(err, jetstream.ErrMsgNotFound) {
			return all
		}
		releasetest.Must(s.t, err)
		at, err := sheaf.ParseMessagePosition(m.Header.Get("Sheaf-Position"))
		if err != nil || at == (sheaf.MessagePosition{}) || m.Header.Get("Sheaf-Output") != "odd+%26+even" {
			s.t.Fatalf("message %d has the headers %v, want its position and the escaped name of its output", m.Sequence, m.Header)
		}
		n, err := strconv.Atoi(string(m.Data))
		releasetest.Must(s.t, err)
		all, sequence = append(all, n), m.Sequence+1
	}
}

func (s releasedServer) bucket() jetstream.KeyValue {
	bucket, err := s.js.KeyValue(s.t.Context(), "sheaf_positions")
	releasetest.Must(s.t, err)
	return bucket
}

// markKey returns the key under which v0.2.0 keeps the sink's position in the bucket. Write relies on that layout too, so it must
// follow if a later release changes the layout.
func (s releasedServer) markKey() string {
	return fmt.Sprintf("%.16x.%d", sha256.Sum256([]byte("OUT "+releasetest.Output)), s.out().CachedInfo().Created.UnixNano())
}

// awaitMark waits until the bucket has the position of the message with a sequence number, and returns the entry.
func (s releasedServer) awaitMark(sequence uint64) []byte {
	m, err := s.out().GetMsg(s.t.Context(), sequence)
	releasetest.Must(s.t, err)
	for end := time.Now().Add(time.Minute); ; <-time.After(20 * time.Millisecond) {
		entry, err := s.bucket().Get(s.t.Context(), s.markKey())
		releasetest.Must(s.t, err)
		var mark struct {
			Sequence uint64
			Position string
		}
		releasetest.Must(s.t, json.Unmarshal(entry.Value(), &mark))
		if mark.Sequence == sequence && mark.Position == m.Header.Get("Sheaf-Position") {
			return entry.Value()
		}
		if time.Now().After(end) {
			s.t.Fatalf("the bucket has %s, want the position of message %d", entry.Value(), sequence)
		}
	}
}
