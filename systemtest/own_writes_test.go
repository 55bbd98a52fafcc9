//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// A program sees what it wrote, also after a panic has set the vnode back to its last sealed slice.
func TestGetSeesWhatTheProgramSent(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		cfg := small()
		cfg.Epoch = time.Hour
		app := tallies()
		app.DeadLetter = new(letters).take // or later events would wait behind the panic
		in := s.open(cfg, app)
		p := producer(t, in, "plain")
		r, err := in.Resumable(t.Context(), "resumable")
		if err != nil {
			t.Fatal(err)
		}
		for n := range int64(20) {
			send(t, p, event{Key: "a", Add: 1})
			wantState(t, in, "a", 101*n+1)
			if err := r.Send(t.Context(), uint64(n)+1, event{Key: "a", Add: 100}); err != nil {
				t.Fatal(err)
			}
			wantState(t, in, "a", 101*n+101)
		}
		send(t, p, event{Key: "a", Do: explode}, event{Key: "a", Add: 1})
		wantState(t, in, "a", 2021)
	})
}

func wantState(t *testing.T, in interface {
	Get(context.Context, string) (int64, bool, error)
}, key string, want int64,
) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), realPatience)
	defer cancel()
	if got, _, err := in.Get(ctx, key); got != want || err != nil {
		t.Fatalf("get %s: got %d, %v, want %d", key, got, err, want)
	}
}

// Reads of other members wait for the program's own events too.
func TestGetFromAnotherMemberSeesWhatTheProgramSent(t *testing.T) {
	t.Parallel()
	configs := members(t, "file://"+t.TempDir(), 2)
	all := openAll(t, configs)
	client, err := sheaf.Dial(t.Context(), sheaf.Config{State: backend.Config{
		Backend: backend.KindObjectStore, VnodeCapacity: configs[0].State.VnodeCapacity, SeedPeers: configs[0].State.SeedPeers,
	}}, tallies())
	if err != nil {
		t.Fatal(err)
	}
	outside, err := client.Producer(t.Context(), "outside")
	if err != nil {
		t.Fatal(err)
	}
	inside := producer(t, all[0], "inside")
	for n := range 40 {
		send(t, outside, event{Key: fmt.Sprint("client ", n), Add: 1})
		wantState(t, client, fmt.Sprint("client ", n), 1)
		send(t, inside, event{Key: fmt.Sprint("member ", n), Add: 1})
		wantState(t, all[0], fmt.Sprint("member ", n), 1)
	}
	if err := client.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

// An event waits for others only while earlier ones are on their way.
func TestLoneEventIsSentAtOnce(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app := tallies()
		var updates atomic.Int64 // vnodes update at the same time
		app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
			updates.Add(1)
			return tally(turn, s, e)
		}
		p := producer(t, s.open(small(), app), "p")
		for n := range int64(3) {
			synctest.Wait()
			begin := time.Now()
			send(t, p, event{Key: fmt.Sprint(n), Add: 1})
			synctest.Wait()
			if waited := time.Since(begin); updates.Load() != n+1 || waited != 0 {
				t.Fatalf("%v after event %d, %d were applied", waited, n+1, updates.Load())
			}
		}
		if _, err := p.SendBatch(t.Context(), ones("a", "b", "c")); err != nil {
			t.Fatal(err)
		}
		if synctest.Wait(); updates.Load() != 6 {
			t.Errorf("%d of 6 events were applied at once", updates.Load())
		}
	})
}
