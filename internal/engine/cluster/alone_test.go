package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/nettest"
)

type votes = sheaf.Instance[string, string, int]

func openVotes(ctx context.Context, cfg sheaf.Config) (*votes, error) {
	cfg.State.VnodeCapacity = 8
	return sheaf.Open(ctx, cfg, sheaf.App[string, string, int]{
		Name: "votes", KeyOf: func(name string) string { return name },
		Update: func(t *sheaf.Turn, n *int, _ string) error {
			*n++
			sheaf.Answer(t, *n)
			return nil
		},
	})
}

func wantVote(t *testing.T, in *votes, want int) {
	t.Helper()
	if got, err := sheaf.Ask[int](t.Context(), in, "ann"); got != want || err != nil {
		t.Fatalf("got vote %d (%v), want %d", got, err, want)
	}
}

// startTwo starts a cluster on a network of its own.
func startTwo(ctx context.Context, t *testing.T, discovery backend.Discovery) (first *votes, stop func()) {
	ctx = storehook.WithTransport(ctx, nettest.New(1).Open)
	members, roster := make([]*votes, 2), nettest.NewRoster()
	var all sync.WaitGroup
	for i := range members {
		cfg := sheaf.Config{State: backend.ObjectStore("mem://", fmt.Sprint("n", i))}
		cfg.State.Discovery = discovery
		cfg.State.Cluster.Listen = fmt.Sprint("127.0.0.1:", 1+i)
		if discovery == backend.DiscoveryDynamic {
			cfg.Membership = roster.Membership(time.Millisecond)
		} else {
			cfg.State.SeedPeers = []string{"n0=127.0.0.1:1", "n1=127.0.0.1:2"}
			cfg.State.Vnodes = backend.ListVnodes(backend.VnodeRange{First: 4 * i, Last: 4*i + 3})
		}
		all.Go(func() {
			var err error
			if members[i], err = openVotes(ctx, cfg); err != nil {
				t.Error(err)
			}
		})
	}
	if all.Wait(); t.Failed() {
		t.FailNow()
	}
	stop = sync.OnceFunc(func() {
		for _, m := range members {
			all.Go(func() {
				if err := m.Close(context.Background()); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	})
	t.Cleanup(stop)
	return members[0], stop
}

func TestProcessWithoutClusterSettingsGetsTheStoreOnlyOnceTheClusterHasStopped(t *testing.T) {
	for _, discovery := range []backend.Discovery{backend.DiscoveryStatic, backend.DiscoveryDynamic} {
		t.Run(fmt.Sprint(discovery), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { <-time.After(time.Minute) }) // lets the timers of ended instances fire
				bucket := backendtest.Open(t, backend.InProcess()).Objects()
				ctx := storehook.With(t.Context(), func(backend.Objects) backend.Objects { return bucket })
				alone := func(id string) (*votes, error) {
					return openVotes(ctx, sheaf.Config{State: backend.ObjectStore("mem://", id)})
				}
				member, stop := startTwo(ctx, t, discovery)

				votes := 0
				for _, id := range []string{"admin", "n0", "n1"} {
					for _, idle := range []time.Duration{0, time.Minute} {
						<-time.After(idle)
						in, err := alone(id)
						if err == nil {
							_ = in.Close(ctx)
						}
						if !errors.Is(err, sheaf.ErrOccupied) {
							t.Fatalf("%s, after %v of rest: got %v, want ErrOccupied", id, idle, err)
						}
						votes++
						wantVote(t, member, votes)
					}
				}

				stop()
				in, err := alone("admin")
				if err != nil {
					t.Fatal(err)
				}
				defer in.Close(ctx)
				wantVote(t, in, votes+1)
			})
		})
	}
}
