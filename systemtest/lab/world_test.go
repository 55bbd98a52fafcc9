//go:build slow

package lab_test

import (
	"context"
	"fmt"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/nettest"
	"github.com/sheaf-go/sheaf/remote"
)

const (
	storeTakes   = 20 * time.Millisecond
	networkTakes = time.Millisecond // at most, each way
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// traffic counts what the members of a cluster send.
type traffic struct {
	requests atomic.Int64 // to the store
	frames   atomic.Int64
	fromLead atomic.Int64 // bytes that the coordinator has sent
	toLead   atomic.Int64 // bytes that it has got
}

// farStore takes some time for each request, which has its effect halfway.
type farStore struct {
	backend.Objects
	takes    time.Duration
	requests *atomic.Int64
}

func (s farStore) travel() (back func()) {
	s.requests.Add(1)
	<-time.After(s.takes / 2)
	return func() { <-time.After(s.takes / 2) }
}

// Create implements [backend.Objects].
func (s farStore) Create(ctx context.Context, key string, data []byte) error {
	defer s.travel()()
	return s.Objects.Create(ctx, key, data)
}

// Put implements [backend.Objects].
func (s farStore) Put(ctx context.Context, key string, data []byte) error {
	defer s.travel()()
	return s.Objects.Put(ctx, key, data)
}

// Get implements [backend.Objects].
func (s farStore) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	defer s.travel()()
	return s.Objects.Get(ctx, key, part)
}

// Delete implements [backend.Objects].
func (s farStore) Delete(ctx context.Context, key string) error {
	defer s.travel()()
	return s.Objects.Delete(ctx, key)
}

// List implements [backend.Objects].
func (s farStore) List(ctx context.Context, prefix string, yield func(string, int64) bool) error {
	defer s.travel()()
	return s.Objects.List(ctx, prefix, yield)
}

// counter counts the frames that a member receives.
type counter struct {
	remote.Handler
	traffic *traffic
	member  int
}

// Receive implements [remote.Handler].
func (c counter) Receive(from remote.Hello, frame []byte, done func()) error {
	workFor(c.member)
	c.traffic.frames.Add(1)
	if from.Member.Instance == nameOf(0) {
		c.traffic.fromLead.Add(int64(len(frame)))
	}
	if c.member == 0 {
		c.traffic.toLead.Add(int64(len(frame)))
	}
	return c.Handler.Receive(from, frame, done)
}

func nameOf(member int) string { return fmt.Sprintf("n%02d", member) }

// newObjects returns an empty store in memory.
func newObjects(t *testing.T) backend.Objects {
	t.Helper()
	store, err := backend.InProcess().Open(t.Context())
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return store.Objects()
}

// cluster is an elastic cluster with the default settings, which member 0 coordinates.
type cluster[E, S any] struct {
	traffic
	members   []*sheaf.Instance[string, E, S]
	producers []*sheaf.Producer[string, E]
}

// site makes the store on which a cluster runs.
type site func(requests *atomic.Int64) backend.Objects

// start starts a cluster on the usual store, and crashes it at the end of the test.
func start[E, S any](t *testing.T, members int, app func(member int) sheaf.App[string, E, S]) *cluster[E, S] {
	t.Helper()
	usual := func(requests *atomic.Int64) backend.Objects { return farStore{newObjects(t), storeTakes, requests} }
	return startAt(t, usual, members, app)
}

func startAt[E, S any](t *testing.T, at site, members int, app func(int) sheaf.App[string, E, S]) *cluster[E, S] {
	t.Helper()
	c := &cluster[E, S]{
		members:   make([]*sheaf.Instance[string, E, S], members),
		producers: make([]*sheaf.Producer[string, E], members),
	}
	network, roster := nettest.New(1), nettest.NewRoster()
	network.Disturb(networkTakes, 0)
	store := at(&c.requests)
	ctx := storehook.With(t.Context(), func(backend.Objects) backend.Objects { return store })
	t.Cleanup(func() { c.crash(ctx) })

	open := func(i int) (err error) {
		workFor(i)
		defer pprof.SetGoroutineLabels(context.Background())
		ctx := storehook.WithTransport(ctx, func(cfg remote.TransportConfig) (remote.Transport, error) {
			cfg.Handler = counter{cfg.Handler, &c.traffic, i}
			return network.Open(cfg)
		})
		state := backend.ObjectStore("mem://", nameOf(i))
		state.Discovery = backend.DiscoveryDynamic
		state.Cluster.Listen = fmt.Sprint("127.0.0.1:", 21500+i) // of the network in memory
		cfg := sheaf.Config{State: state, Membership: roster.Membership(time.Millisecond)}
		if c.members[i], err = sheaf.Open(ctx, cfg, app(i)); err != nil {
			return err
		}
		c.producers[i], err = c.members[i].Producer(ctx, nameOf(i)+"-caller")
		return err
	}
	must(t, open(0))
	errs := make([]error, members)
	var others sync.WaitGroup
	for i := 1; i < members; i++ {
		others.Go(func() { errs[i] = open(i) })
	}
	others.Wait()
	for _, err := range errs {
		must(t, err)
	}
	<-time.After(time.Second) // the last vnodes move
	return c
}

// crash ends all members with a context that has ended, and lets their last timers fire.
func (c *cluster[E, S]) crash(ended context.Context) {
	var all sync.WaitGroup
	for _, in := range c.members {
		if in != nil {
			all.Go(func() { _ = in.Close(ended) })
		}
	}
	all.Wait()
	<-time.After(time.Minute)
}
