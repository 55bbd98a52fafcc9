//go:build slow

package inputs_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

type event struct {
	Key   string
	Cents int
}

type (
	app      = sheaf.App[string, event, int]
	instance = sheaf.Instance[string, event, int]
)

// sums returns an app that adds up the cents of each key.
func sums(name string) app {
	return app{
		Name:   name,
		KeyOf:  func(e event) string { return e.Key },
		Update: func(_ *sheaf.Turn, sum *int, e event) error { *sum += e.Cents; return nil },
	}
}

func bubble(t *testing.T, test func(*testing.T)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { <-time.After(time.Minute) }) // the actor system leaves a timer
		test(t)
	})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newStore(t *testing.T) backend.Config {
	t.Helper()
	state := backend.Local(t.TempDir())
	state.VnodeCapacity = 4
	return state
}

func open(t *testing.T, state backend.Config, a app) *instance {
	t.Helper()
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, a)
	must(t, err)
	t.Cleanup(func() { _ = in.Close(context.Background()) }) // each test checks the closes that matter
	return in
}

// send commits an event of a plain producer.
func send(t *testing.T, in *instance, e event) {
	t.Helper()
	p, err := in.Producer(t.Context(), "desk")
	must(t, err)
	_, err = p.Send(t.Context(), e)
	must(t, err)
	must(t, p.Close(t.Context()))
}

func wantSum(t *testing.T, in *instance, key string, want int) {
	t.Helper()
	if got, _, err := in.Get(t.Context(), key); err != nil || got != want {
		t.Errorf("%s has %d, want %d: %v", key, got, want, err)
	}
}
