package bridge_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"go.uber.org/goleak"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/view"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// word is an event: its number is added to the list of its key.
type word struct {
	Key string
	N   int
}

type (
	instance = sheaf.Instance[string, word, []int]
	app      = sheaf.App[string, word, []int]
	spoken   = sheaf.Messages[int]
)

// lists is an app that keeps the numbers of each key in the order of their arrival. The sinks get the count of all numbers.
func lists(sinks ...sheaf.Sink[int]) app {
	var outputs []sheaf.Outlet
	for _, s := range sinks {
		count := sheaf.NewResult("count", func(r *int, _ string, s *[]int) { *r += len(*s) }, func(into *int, from int) { *into += from })
		outputs = append(outputs, count.To(s))
	}
	return app{
		Outputs: outputs,

		Name:   "lists",
		KeyOf:  func(w word) string { return w.Key },
		Update: func(_ *sheaf.Turn, s *[]int, w word) error { *s = append(*s, w.N); return nil },
	}
}

// rig is a program with its own actor system, an instance, and a bridge between them.
type rig struct {
	t      *testing.T
	system *actor.ActorSystem
	in     *instance
	bridge *bridge.Bridge[string, word, []int]
	pid    *actor.PID
	view   *view.View[string, []int]
}

// bubble runs a test in virtual time. The test fails if it leaves a goroutine behind.
func bubble(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Minute) }) // lets the timers of the actor library fire
		test(t)
	})
}

func newSystem() *actor.ActorSystem {
	// After a dead letter, a goroutine of the library lives for this interval.
	throttle := actor.WithDeadLetterThrottleInterval(time.Millisecond)
	return actor.NewActorSystem(throttle, actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger {
		return slog.New(slog.DiscardHandler)
	}))
}

func newRig(t *testing.T, system *actor.ActorSystem, a app, cfg bridge.Config) *rig {
	t.Helper()
	scfg := sheaf.Config{Epoch: 100 * time.Millisecond}
	scfg.State.VnodeCapacity = 8
	scfg.State.Cluster.Limits.History = 1 << 10
	in, err := sheaf.Open(t.Context(), scfg, a)
	if err != nil {
		t.Fatal(err)
	}
	p, err := in.Producer(t.Context(), "bridge")
	if err != nil {
		t.Fatal(err)
	}
	b := bridge.New(in, p, cfg)
	r := &rig{t: t, system: system, in: in, bridge: b, pid: system.Root.Spawn(b.Props())}
	t.Cleanup(func() {
		r.stop(r.pid)
		if err := in.Close(t.Context()); err != nil && in.Err() == nil {
			t.Errorf("close: %v", err)
		}
	})
	return r
}

func (r *rig) stop(pid *actor.PID) { _ = r.system.Root.StopFuture(pid).Wait() }

func (r *rig) tell(m any) { r.system.Root.Send(r.pid, m) }

// patience is how long an answer may take, in virtual time.
const patience = time.Minute

// ask sends a request and returns the answer.
func (r *rig) ask(m any) any {
	r.t.Helper()
	answer, err := r.system.Root.RequestFuture(r.pid, m, patience).Result()
	if err != nil {
		r.t.Fatalf("request %+v: %v", m, err)
	}
	return answer
}

// refused sends a request that must be refused, and returns the reason.
func (r *rig) refused(m any) error {
	r.t.Helper()
	answer := r.ask(m)
	refused, ok := answer.(*bridge.Refused)
	if !ok {
		r.t.Fatalf("request %+v: got %+v, want it refused", m, answer)
	}
	return refused
}

// letters collects the dead letters of a system.
type letters struct {
	mu  sync.Mutex // guards all
	all []any
}

func lettersOf(system *actor.ActorSystem) *letters {
	l := &letters{}
	system.EventStream.Subscribe(func(e any) {
		if d, ok := e.(*actor.DeadLetterEvent); ok {
			l.mu.Lock()
			defer l.mu.Unlock()
			l.all = append(l.all, d.Message)
		}
	})
	return l
}

func (l *letters) holds(m any) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Contains(l.all, m)
}

func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	poll := time.NewTicker(time.Millisecond)
	defer poll.Stop()
	for end := time.Now().Add(patience); !holds(); <-poll.C {
		if time.Now().After(end) {
			t.Fatalf("waited %v in vain: %s", patience, what)
		}
	}
}

func wantError(t *testing.T, what string, err, target error) {
	t.Helper()
	if !errors.Is(err, target) {
		t.Errorf("%s: got %v, want %v", what, err, target)
	}
}

// contextOf returns a context that ends after patience.
func contextOf(t *testing.T) (context.Context, context.CancelFunc) {
	return context.WithTimeout(t.Context(), patience)
}
