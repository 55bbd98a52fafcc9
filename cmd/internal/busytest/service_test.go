//go:build slow

package busytest_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	_ "github.com/sheaf-go/sheaf/backend/s3"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/servertest"
)

var timed = flag.Bool("busy", false, "run the tests, which measure real time and need versitygw")

const accounts = 20

type (
	kinds   struct{ Account *Account }
	Account struct {
		Cents  int
		Charge string // the id of its last call
	}
	payIn  struct{}
	order  struct{}
	charge struct{}
)

func (payIn) Apply(_ *entity.Turn, a *Account) error {
	a.Cents++
	return nil
}

func (order) Apply(t *entity.Turn, a *Account) error {
	a.Cents++
	entity.Call(t, charge{})
	a.Charge = t.CallID()
	return nil
}

func (charge) Done(*entity.Turn, *Account, bool, error) {}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// delayedStore returns the URL of a new store, behind a proxy that adds 30 ms to each request.
func delayedStore(t *testing.T) string {
	t.Helper()
	store, err := url.Parse(servertest.Servers()[0].URL(t))
	must(t, err)
	query := store.Query()
	server, err := url.Parse(query.Get("endpoint"))
	must(t, err)
	proxy := httputil.NewSingleHostReverseProxy(server)
	proxy.Transport = &http.Transport{MaxIdleConnsPerHost: 100}
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	front := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-time.After(30 * time.Millisecond)
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(front.Close)
	query.Set("endpoint", front.URL)
	store.RawQuery = query.Encode()
	return store.String()
}

// service is an app whose callers give 100 commands a second, and repeat those that fail.
type service struct {
	t       *testing.T
	store   string
	serving atomic.Pointer[entity.Instance[kinds]]
	stop    func()

	mu       sync.Mutex // guards the fields below
	answered [accounts]int
	longest  time.Duration
}

func newService(t *testing.T) *service {
	t.Helper()
	if !*timed {
		t.Skip("it needs -busy")
	}
	s := &service{t: t, store: delayedStore(t)}
	s.deploy()
	var callers sync.WaitGroup
	var stopped atomic.Bool
	s.stop = func() {
		stopped.Store(true)
		callers.Wait()
	}
	t.Cleanup(s.stop)
	callers.Go(func() {
		began := time.Now()
		for n := 0; !stopped.Load(); n++ {
			<-time.After(time.Until(began.Add(time.Duration(n) * 10 * time.Millisecond)))
			callers.Go(func() { s.pay(n) })
		}
	})
	return s
}

// deploy opens a new instance, moves the callers to it, and only then closes the old one.
func (s *service) deploy() {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	down := func(context.Context, string, charge) (bool, error) { return false, errors.New("it is down") }
	app := entity.NewApp[kinds]("bank",
		entity.Applies[payIn](), entity.Applies[order](), entity.Calls(down, entity.CallLimits{}))
	in, err := sheaf.Open(ctx, sheaf.Config{State: backend.ObjectStore(s.store, "bank")}, app)
	must(s.t, err)
	if old := s.serving.Swap(in); old != nil {
		if err := old.Close(ctx); !errors.Is(err, sheaf.ErrSuperseded) {
			s.t.Errorf("the old instance has ended with %v", err)
		}
	}
}

func (s *service) pay(n int) {
	ctx, began := s.t.Context(), time.Now()
	once := sheaf.Once{ID: fmt.Sprint(n)}
	for entity.TellOnce(ctx, s.serving.Load(), once, fmt.Sprint(n%accounts), payIn{}) != nil {
		if ctx.Err() != nil {
			return
		}
		<-time.After(50 * time.Millisecond)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answered[n%accounts]++
	s.longest = max(s.longest, time.Since(began))
}

// audit ends the service. Each answer must count once, and have taken at most 3 s.
func (s *service) audit() {
	s.stop()
	t, in, all := s.t, s.serving.Load(), 0
	for id, want := range s.answered {
		got, err := entity.Get[Account](t.Context(), in, fmt.Sprint(id))
		must(t, err)
		if got.Cents != want {
			t.Errorf("account %d has %d cents after %d answers", id, got.Cents, want)
		}
		all += want
	}
	must(t, in.Close(t.Context()))
	within(t, fmt.Sprintf("the slowest of %d answers", all), s.longest, 3*time.Second)
}

func within(t *testing.T, what string, took, most time.Duration) {
	t.Helper()
	t.Logf("%s: %.2f s", what, took.Seconds())
	if took > most {
		t.Errorf("%s: want at most %v", what, most)
	}
}
