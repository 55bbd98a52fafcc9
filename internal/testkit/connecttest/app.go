// Package connecttest is the conformance suite of all sources and sinks. Its cases run a real instance on a store in a folder.
package connecttest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// Bed prepares a new, empty subject, and calls a case with it. It may do so in a bubble of virtual time.
type Bed[T any] func(t *testing.T, run func(*testing.T, T))

func runCases[T any](t *testing.T, bed Bed[T], cases map[string]func(*App, T)) {
	for name, run := range cases {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bed(t, func(t *testing.T, subject T) { run(NewApp(t), subject) })
		})
	}
}

// Output is the name of the output of an [App].
const Output = "numbers"

const sourceName = "numbers"

// App keeps a list of its events, and passes each to a sink.
type App struct {
	*testing.T
	dir string
	in  *sheaf.Instance[int, int, []int]

	mu   sync.Mutex // guards dead
	dead []error
}

// NewApp returns an app with an empty store, which does not run yet.
func NewApp(t *testing.T) *App { return &App{T: t, dir: t.TempDir()} }

// Must ends the test after an error.
func (a *App) Must(err error) {
	a.Helper()
	if err != nil {
		a.Fatal(err)
	}
}

// Start opens the store, with a source and a sink unless these are nil.
func (a *App) Start(source sheaf.Source[int], sink sheaf.Sink[Number]) {
	a.Helper()
	out := sheaf.NewOutput[Number](Output)
	app := sheaf.App[int, int, []int]{
		Name:  "list",
		KeyOf: func(int) int { return 0 },
		Update: func(t *sheaf.Turn, all *[]int, n int) error {
			if *all = append(*all, n); sink != nil {
				out.Emit(t, Number(n))
			}
			return nil
		},
		DeadLetter: func(r sheaf.Rejected[int]) {
			a.mu.Lock()
			defer a.mu.Unlock()
			a.dead = append(a.dead, r.Err)
		},
	}
	if sink != nil {
		app.Outputs = []sheaf.Outlet{out.To(sink)}
	}
	c := sheaf.Config{State: backend.Local(a.dir), Epoch: 20 * time.Millisecond}
	c.State.VnodeCapacity = 2
	in, err := sheaf.Open(a.Context(), c, app)
	a.Must(err)
	a.in = in
	a.Cleanup(a.Crash)
	if source != nil {
		_, err := in.Attach(a.Context(), sourceName, source)
		a.Must(err)
	}
}

// Stop closes the instance.
func (a *App) Stop() { a.Must(a.in.Close(a.Context())) }

// Crash ends the instance without a last record.
func (a *App) Crash() {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = a.in.Close(ended)
	<-a.in.Done()
	_ = a.in.Close(ended)          // waits for the lock of the store
	<-time.After(time.Millisecond) // protoactor ends a goroutine some time after a message to a stopped actor
}

// Send seals some events.
func (a *App) Send(events ...int) {
	p, err := a.in.Producer(a.Context(), "p")
	a.Must(err)
	_, err = p.SendBatch(a.Context(), events)
	a.Must(errors.Join(err, p.Close(a.Context())))
}

// await waits until check has no objection.
func (a *App) await(check func() error) {
	a.Helper()
	for end := time.Now().Add(3 * time.Minute); ; <-time.After(25 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(end) {
			a.Fatalf("%.2000v; problems: %v", err, a.in.Status().Problems)
		}
	}
}

// AwaitList waits until a list is the wanted one. It may never have anything else than the beginning of that.
func (a *App) AwaitList(list func() []int, want ...int) {
	a.Helper()
	a.await(func() error {
		got := list()
		wrong := fmt.Errorf("got %v, want %v", got, want)
		if !slices.Equal(got, want[:min(len(got), len(want))]) {
			a.Fatalf("%.2000v", wrong)
		}
		if len(got) < len(want) {
			return wrong
		}
		return nil
	})
}

// Sealed returns the sealed events.
func (a *App) Sealed() []int {
	all, _, _, err := a.in.GetSealed(a.Context(), 0)
	a.Must(err)
	return all
}

// AwaitProblem waits for a problem with a text, and returns its error.
func (a *App) AwaitProblem(text string) (found error) {
	a.Helper()
	a.await(func() error {
		for _, p := range a.in.Status().Problems {
			if found = p.Err; strings.Contains(fmt.Sprint(p.Doing, ": ", p.Err), text) {
				return nil
			}
		}
		return fmt.Errorf("no problem has %q", text)
	})
	return found
}

func (a *App) awaitHealth() {
	a.Helper()
	a.await(func() error {
		if len(a.in.Status().Problems) > 0 {
			return errors.New("the fault is over")
		}
		return nil
	})
}
