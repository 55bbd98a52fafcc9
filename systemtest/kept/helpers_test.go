//go:build slow

package kept_test

import (
	"context"
	"errors"
	"io"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/window"
)

// sale is an event. One without cents meets the bug, and one with negative cents is refused.
type sale struct {
	Shop   string
	Cents  int
	Second int64
	Note   []byte
}

func (s sale) time() time.Time { return time.Unix(s.Second, 0) }

// till is a state that no assignment copies.
type till struct {
	Sales   []int
	Windows window.Open[int]
	Ordered window.Ordered[sale, []int]
	Timers  window.Timers
}

type (
	app      = sheaf.App[string, sale, till]
	instance = sheaf.Instance[string, sale, till]
)

var (
	errRefund = errors.New("no refunds")
	lines     = sheaf.NewOutput[string]("lines")
)

// book changes its state before it fails.
func book(sales *[]int, e sale, hasBug bool) error {
	*sales = append(*sales, e.Cents)
	if e.Cents == 0 && hasBug {
		panic("the bug")
	}
	if e.Cents < 0 {
		return errRefund
	}
	return nil
}

func tills(hasBug bool) app {
	return app{
		Name:  "tills",
		KeyOf: func(e sale) string { return e.Shop },
		Update: func(t *sheaf.Turn, s *till, e sale) error {
			sheaf.Answer(t, len(s.Sales))
			return book(&s.Sales, e, hasBug)
		},
	}
}

// site is a store in a folder, and a sink that outlives the instances.
type site struct {
	t    *testing.T
	dir  string
	room int // for waiting work; 0 for the usual

	delay time.Duration // of each request to the store

	mu   sync.Mutex // guards the fields below
	sunk []string
	seen map[sheaf.MessagePosition]bool
}

// bubble runs a test in virtual time.
func bubble(t *testing.T, test func(s *site)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		defer func() { <-time.After(time.Minute) }() // the actor library ends a goroutine some time after a stop
		test(newSite(t))
	})
}

func newSite(t *testing.T) *site {
	return &site{t: t, dir: t.TempDir(), seen: map[sheaf.MessagePosition]bool{}}
}

func (s *site) config() sheaf.Config {
	cfg := sheaf.Config{State: backend.Local(s.dir), Epoch: 100 * time.Millisecond, Log: zap.NewNop()}
	cfg.State.VnodeCapacity = 2
	return cfg
}

// within returns a context that ends a wait without an end.
func (s *site) within() context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Minute)
	s.t.Cleanup(cancel)
	return ctx
}

// hooks returns the context for Open, with the room and the delay of the site.
func (s *site) hooks() context.Context {
	ctx := storehook.WithWaitingRoom(s.within(), s.room)
	if s.delay > 0 {
		ctx = storehook.With(ctx, func(own backend.Objects) backend.Objects {
			slow := backendtest.NewFaults(own, 1)
			slow.Add(backendtest.Rule{Delay: s.delay})
			return slow
		})
	}
	return ctx
}

func (s *site) open(a app) *instance {
	s.t.Helper()
	in, err := sheaf.Open(s.hooks(), s.config(), a)
	s.must(err)
	s.t.Cleanup(func() { _ = in.Close(s.t.Context()) })
	return in
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// wantRejected checks an error of Flush or Close.
func (s *site) wantRejected(err error, texts ...string) {
	s.t.Helper()
	if _, is := errors.AsType[*sheaf.RejectedError](err); !is {
		s.t.Fatalf("got %v, want a *sheaf.RejectedError", err)
	}
	s.wantText(err.Error(), texts...)
}

func (s *site) wantText(got string, texts ...string) {
	s.t.Helper()
	for _, text := range texts {
		if !strings.Contains(got, text) {
			s.t.Errorf("got %q, want a text with %q", got, text)
		}
	}
}

// send sends events through a new producer, and returns the error of its close.
func (s *site) send(in *instance, events ...sale) error {
	s.t.Helper()
	p, err := in.Producer(s.within(), "web")
	s.must(err)
	_, err = p.SendBatch(s.within(), events)
	s.must(err)
	return p.Close(s.within())
}

// read attaches a source, and waits until its channel is closed.
func (s *site) read(in *instance, source sheaf.Source[sale]) {
	s.t.Helper()
	done, err := in.Attach(s.within(), "sales", source)
	s.must(err)
	s.await(done)
}

func (s *site) await(done <-chan struct{}) {
	s.t.Helper()
	select {
	case <-done:
	case <-s.within().Done():
		s.t.Fatal("the channel of the source is still open")
	}
}

func (s *site) salesOf(in *instance, shop string) []int {
	s.t.Helper()
	state, _, err := in.Get(s.within(), shop)
	s.must(err)
	return state.Sales
}

// problems returns the texts of all problems of an instance.
func problems(in *instance) string {
	var all []string
	for _, p := range in.Status().Problems {
		all = append(all, p.Err.Error())
	}
	return strings.Join(all, "\n")
}

// Emit implements [sheaf.Sink].
func (s *site) Emit(_ context.Context, m sheaf.Messages[string]) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, message := range m.All {
		if !s.seen[message.Position] {
			s.seen[message.Position] = true
			s.sunk = append(s.sunk, message.Value)
		}
	}
	return nil
}

func (s *site) lines() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.sunk, ", ")
}

// salesLog is a source that ends. It cannot decode the sales of the shop "?".
type salesLog []sale

func (salesLog) Log() string { return "sales" }

func (l salesLog) Open(_ context.Context, at uint64) (sheaf.Reader[sale], error) {
	return &salesReader{l, int(at)}, nil
}

type salesReader struct {
	log salesLog
	at  int
}

func (*salesReader) Close() error { return nil }

func (r *salesReader) Read(_ context.Context, into []sale, _ []uint64) (n int, err error) {
	for ; n < len(into) && r.at < len(r.log); n++ {
		r.at++
		if r.log[r.at-1].Shop == "?" {
			return n, &sheaf.UndecodableError{Position: uint64(r.at), Err: errors.New("no such shop")}
		}
		into[n] = r.log[r.at-1]
	}
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

func want[T any](t *testing.T, what string, got, wanted T) {
	t.Helper()
	if !reflect.DeepEqual(got, wanted) {
		t.Errorf("%s: got %v, want %v", what, got, wanted)
	}
}
