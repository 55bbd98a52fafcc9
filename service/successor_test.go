package service

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/vnode"
)

// succeed opens a successor, and returns the function that closes it.
func succeed(t *testing.T, state backend.Config) (stop func()) {
	t.Helper()
	app := sheaf.App[string, string, int]{
		Name: "votes", KeyOf: func(name string) string { return name },
		Update: func(*sheaf.Turn, *int, string) error { return nil },
	}
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, app)
	if err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := in.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}
}

func TestServiceStandsAsideOnlyWhileASuccessorLives(t *testing.T) {
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.DiscardHandler))
	state := backend.ObjectStore("file://"+t.TempDir(), "votes")
	state.VnodeCapacity = 2

	synctest.Test(t, func(t *testing.T) {
		stop := succeed(t, state)
		ended := make(chan error, 1)
		go func() { ended <- standAside(t.Context(), state, sheaf.ErrSuperseded) }()

		// The successor restarts, each time at another point between two looks.
		for i := range 5 {
			<-time.After(time.Minute + time.Duration(i)*3*time.Second)
			stop()
			<-time.After(vacancyTime - 5*time.Second)
			stop = succeed(t, state)
		}
		<-time.After(time.Minute)
		if len(ended) > 0 {
			t.Errorf("beside its successor, it has ended with %v", <-ended)
		}

		stop()
		select {
		case err := <-ended:
			if !errors.Is(err, sheaf.ErrSuperseded) {
				t.Errorf("got %v, want a failure", err)
			}
		case <-time.After(time.Minute):
			t.Error("it still waits, although nobody serves")
		}
	})
}

func TestClusterIsGoneOnceItsAddressesRefuse(t *testing.T) {
	t.Parallel()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	members := []vnode.Member{{Address: listener.Addr().String()}}
	silent, cancel := context.WithCancel(t.Context())
	cancel()
	if haveEnded(t.Context(), members) || haveEnded(silent, members) {
		t.Error("a member that listens, or is silent, has ended")
	}
	_ = listener.Close()
	if !haveEnded(t.Context(), members) {
		t.Error("a member that refuses has not ended")
	}
}
