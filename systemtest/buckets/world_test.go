//go:build slow

package buckets_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
	"github.com/sheaf-go/sheaf/internal/testkit/nettest"
)

type (
	kinds   struct{ Account *Account }
	Account struct{ Cents int }
	credit  struct{}
)

func (credit) Apply(_ *entity.Turn, a *Account) error {
	a.Cents++
	return nil
}

// world is a bucket with one process, or with an elastic cluster that member 0 coordinates.
type world struct {
	t       *testing.T
	net     *nettest.Network
	members []*entity.Instance[kinds]

	objects  backend.Objects // without delay and log
	roster   *nettest.Roster
	elastic  bool
	far      bool // see [storehook.WithFar]
	settings []func(*sheaf.Config)
	closers  []func(context.Context) error

	stall atomic.Int64 // nanoseconds for which the next delete in the ledger hangs
	lost  sync.Map     // has the number of each member whose requests fail

	mu  sync.Mutex // guards log
	log []request
}

type request struct {
	member    int
	verb, key string
	failed    bool
}

func inWorld(t *testing.T, members int, test func(*testing.T, *world), settings ...func(*sheaf.Config)) {
	t.Parallel()
	inSerialWorld(t, members, test, settings...)
}

func inSerialWorld(t *testing.T, members int, test func(*testing.T, *world), settings ...func(*sheaf.Config)) {
	synctest.Test(t, func(t *testing.T) {
		store, err := backend.InProcess().Open(t.Context())
		must(t, err)
		w := &world{t: t, net: nettest.New(1), roster: nettest.NewRoster(), objects: store.Objects()}
		w.elastic, w.settings = members > 1, settings
		w.net.Disturb(time.Millisecond, 0)
		defer w.end(store)
		for n := range members {
			w.members = append(w.members, open(w, n, bank()))
		}
		test(t, w)
	})
}

func bank() sheaf.App[string, entity.Event, entity.State[kinds]] {
	return entity.NewApp[kinds]("bank", entity.Applies[credit]())
}

// open starts the process with some number, which ends with the world.
func open[E, S any](w *world, n int, app sheaf.App[string, E, S]) *sheaf.Instance[string, E, S] {
	cfg := sheaf.Config{State: backend.ObjectStore("mem://", fmt.Sprint("n", n))}
	cfg.State.VnodeCapacity = 8
	if w.elastic {
		cfg.State.Discovery = backend.DiscoveryDynamic
		cfg.State.Cluster.Listen = fmt.Sprint("127.0.0.1:", 1+n)
		cfg.Membership = w.roster.Membership(time.Millisecond)
	}
	for _, set := range w.settings {
		set(&cfg)
	}
	ctx := storehook.With(w.t.Context(), func(backend.Objects) backend.Objects { return bucket{w.objects, w, n} })
	if w.far {
		ctx = storehook.WithFar(ctx)
	}
	if cfg.State.Memory > 0 { // then no key stays in memory
		ctx = storehook.WithTables(ctx, storehook.Tables{Tuning: cold.Tuning{Keys: -1}})
	}
	in, err := sheaf.Open(storehook.WithTransport(ctx, w.net.Open), cfg, app)
	must(w.t, err)
	w.closers = append(w.closers, in.Close)
	return in
}

func (w *world) end(store *backend.Store) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	for _, end := range w.closers {
		_ = end(ended)
	}
	<-time.After(10 * time.Second)
	must(w.t, store.Close())
}

func (w *world) credit(id string) {
	if err := entity.Tell(w.t.Context(), w.members[0], id, credit{}); err != nil {
		w.t.Error(err)
	}
}

// take returns the requests for some keys since the last call.
func (w *world) take(prefix string) []request {
	w.mu.Lock()
	defer w.mu.Unlock()
	log := w.log
	w.log = nil
	return slices.DeleteFunc(log, func(r request) bool { return !strings.HasPrefix(r.key, prefix) })
}

// arrive calls a function at random moments, and returns the sorted times that the calls took.
func arrive(perSecond, seconds int, do func(n int)) []time.Duration {
	dice, took := rand.New(rand.NewPCG(1, uint64(perSecond))), make([]time.Duration, perSecond*seconds)
	var calls sync.WaitGroup
	moments, start := make([]time.Duration, len(took)), time.Now()
	for n := range moments {
		moments[n] = time.Duration(dice.Int64N(int64(seconds) * int64(time.Second)))
	}
	slices.Sort(moments)
	for n, at := range moments {
		<-time.After(at - time.Since(start))
		calls.Go(func() { took[n] = timed(func() { do(n) }) })
	}
	calls.Wait()
	slices.Sort(took)
	return took
}

// bucket takes 20 to 40 ms for a request, which has its effect halfway.
type bucket struct {
	objects backend.Objects
	world   *world
	member  int
}

func (bucket) ReadsDurable() bool { return true }

func (b bucket) do(verb, key string, effect func() error) error {
	half := 10*time.Millisecond + rand.N(10*time.Millisecond)
	<-time.After(half)
	if _, isLost := b.world.lost.Load(b.member); isLost {
		return errors.New("the bucket is out of reach")
	}
	err := effect()
	b.world.mu.Lock()
	b.world.log = append(b.world.log, request{b.member, verb, key, err != nil})
	b.world.mu.Unlock()
	<-time.After(half)
	return err
}

func (b bucket) Create(ctx context.Context, key string, data []byte) error {
	return b.do("PUT", key, func() error { return b.objects.Create(ctx, key, data) })
}

func (b bucket) Put(ctx context.Context, key string, data []byte) error {
	return b.do("PUT", key, func() error { return b.objects.Put(ctx, key, data) })
}

func (b bucket) Get(ctx context.Context, key string, part backend.Range) (data []byte, err error) {
	err = b.do("GET", key, func() error {
		data, err = b.objects.Get(ctx, key, part)
		return err
	})
	return data, err
}

func (b bucket) Delete(ctx context.Context, key string) error {
	if strings.HasPrefix(key, "ledger/") {
		<-time.After(time.Duration(b.world.stall.Swap(0)))
	}
	return b.do("DELETE", key, func() error { return b.objects.Delete(ctx, key) })
}

func (b bucket) List(ctx context.Context, prefix string, yield func(string, int64) bool) error {
	return b.do("LIST", prefix, func() error { return b.objects.List(ctx, prefix, yield) })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func atMost[T int | float64 | time.Duration](t *testing.T, what string, got, most T) {
	t.Helper()
	if t.Log(what, got); got > most {
		t.Errorf("%s: got %v, want at most %v", what, got, most)
	}
}
