//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/monitor"
)

// goal is how long one key, one producer or one member may keep the others waiting.
const goal = 15 * time.Second

// inTime returns a context that ends with the goal.
func inTime(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), goal)
	t.Cleanup(cancel)
	return ctx
}

// joins opens a member of an elastic cluster with the default time-out of epochs, within the goal.
func (c *virtualCluster) joins(id string, app tallyApp, change ...func(*sheaf.Config)) *tallyInstance {
	c.t.Helper()
	cfg := sheaf.Config{State: backend.ObjectStore("mem://", id), Epoch: c.epoch, Membership: c.roster.Membership(0)}
	cfg.State.VnodeCapacity, cfg.State.Discovery, cfg.State.Cluster.Listen = 12, backend.DiscoveryDynamic, addressOf(id)
	for _, f := range change {
		f(&cfg)
	}
	in, err := sheaf.Open(c.on(inTime(c.t), c.s.objects), cfg, app)
	if err != nil {
		c.t.Fatalf("open %s: %v", id, err)
	}
	abortAtEnd(c.t, in)
	return in
}

// kill ends a member of an elastic cluster like the end of its process.
func (c *virtualCluster) kill(in *tallyInstance) {
	c.net.Crash(in.Status().Member.Address)
	abort(in)
}

func problemOf(in *tallyInstance, kind api.ProblemKind) error {
	all := in.Status().Problems
	if i := slices.IndexFunc(all, func(p api.Problem) bool { return p.Kind == kind }); i >= 0 {
		return all[i].Err
	}
	return nil
}

// The member of a resumable producer dies after the vnodes of another have taken events up to 100. The producer that follows gets no further than 60.
func TestResumableThatFallsShortStopsNoEpoch(t *testing.T) {
	t.Parallel()
	for name, then := range map[string]func(context.Context, *sheaf.Resumable[event]) error{
		"it finishes": func(ctx context.Context, r *sheaf.Resumable[event]) error { return r.Finish(ctx) },
		"it flushes":  func(ctx context.Context, r *sheaf.Resumable[event]) error { return r.Flush(ctx) },
		"it closes":   func(ctx context.Context, r *sheaf.Resumable[event]) error { return r.Close(ctx) },
		"it idles":    func(context.Context, *sheaf.Resumable[event]) error { return nil },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			virtually(t, func(t *testing.T, c *virtualCluster) {
				c.epoch = time.Hour
				stays, dies, events := c.joins("n0", tallies()), c.joins("n1", tallies()), repeated(100)
				old, err := dies.Resumable(t.Context(), "till")
				if err = errors.Join(err, old.SendBatch(t.Context(), 1, events[:50]), old.Flush(t.Context())); err != nil {
					t.Fatal(err)
				}
				quiet(time.Second)
				if err := old.SendBatch(t.Context(), 51, events[50:]); err != nil {
					t.Fatal(err)
				}
				quiet(time.Second)
				c.kill(dies)
				ctx := inTime(t)
				eventually(t, "n1 is left out", func() bool { return len(stays.Status().Members) == 1 })
				next, err := stays.Resumable(ctx, "till")
				if err != nil || next.Sealed() != 50 {
					t.Fatalf("open it again: %v", err)
				}
				if err := errors.Join(next.SendBatch(ctx, 51, events[50:60]), then(ctx, next)); err != nil {
					t.Fatal(err)
				}
				p := producer(t, stays, "p")
				send(t, p, event{Key: "other", Add: 1})
				if err := errors.Join(p.Flush(ctx), stays.Flush(ctx)); err != nil {
					t.Fatal(err)
				}
				want := map[string]int64{"other": 1}
				for _, e := range events[:60] {
					want[e.Key]++
				}
				wantTallies(t, "the first 60 events", live(t, stays), want)
			})
		})
	}
}

// An update blocks on one member. Another one is replaced first, and must be ready for as long as it takes to reach the blocked one.
func TestFixRollsOutWhileSealingIsStopped(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		broken, free := tallies(), make(chan struct{})
		broken.Update = func(*sheaf.Turn, *int64, event) error { <-free; return nil }
		first, second, blocked := c.joins("n0", tallies()), c.joins("n1", tallies()), c.joins("n2", broken)
		defer close(free)
		if _, err := first.Attach(t.Context(), "s", scripted(repeated(100))); err != nil {
			t.Fatal(err)
		}
		eventually(t, "an update blocks", func() bool { return problemOf(blocked, api.ProblemBlocked) != nil })
		c.kill(second)
		eventually(t, "n1 is left out", func() bool { return len(first.Status().Members) == 2 })
		mended := c.joins("n1", tallies())
		probe := func(in *tallyInstance, route string) int {
			w := httptest.NewRecorder()
			monitor.Handler(in, monitor.Options{}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, route, nil))
			return w.Code
		}
		for range 60 {
			if quiet(time.Second); probe(mended, "/readyz") != http.StatusOK || probe(first, "/readyz?for=reads") != http.StatusOK {
				t.Fatalf("not ready: %v", mended.Status().Problems)
			}
		}
		if code := probe(blocked, "/readyz"); code != http.StatusServiceUnavailable {
			t.Errorf("the blocked member answers %d", code)
		}
		c.kill(blocked)
		if err := first.Flush(inTime(t)); err != nil {
			t.Fatal(err)
		}
		if got := live(t, mended); len(got) != 10 || got["key 3"] != 10 {
			t.Errorf("got %v, want 10 keys with 10 each", got)
		}
	})
}

func TestMemberJoinsWhileTheBacklogOfASinkIsFull(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		app := tallies(sheaf.SinkFunc[total](func(context.Context, sheaf.Messages[total]) error { return errRefused }))
		short := func(cfg *sheaf.Config) { cfg.Backlog = 2 }
		p := producer(t, c.joins("n0", app, short), "p")
		for range 5 {
			send(t, p, event{Key: "k", Add: 1})
			quiet(time.Second)
		}
		c.joins("n1", app, short)
	})
}

// Members are replaced one by one with a new version. Of four, none holds more than half. Of three, one must hold all, and says so before.
func TestRolloutOfAVersionFitsOrWarnsFirst(t *testing.T) {
	t.Parallel()
	for members, wantMost := range map[int]int{3: 12, 4: 6} {
		virtually(t, func(t *testing.T, c *virtualCluster) {
			all, next, most, warned := make([]*tallyInstance, members), tallies(), 0, false
			for i := range all {
				all[i] = c.joins(fmt.Sprint("n", i), tallies())
			}
			look := func(whole bool) {
				quiet(3 * time.Second)
				for _, in := range all {
					if in.Err() != nil {
						continue
					}
					most = max(most, in.Status().Restored)
					err := problemOf(in, api.ProblemMemory)
					warned = warned || whole && most <= 6 && err != nil && strings.Contains(err.Error(), "all 12 to one member")
				}
			}
			next.Version = 1
			for i := range slices.Backward(all) {
				closeAll(t, all[i])
				look(false)
				all[i] = c.joins(fmt.Sprint("n", i), next)
				look(true)
			}
			if most != wantMost || warned != (most == 12) {
				t.Errorf("%d members: one held %d of 12 vnodes, want %d; warned before: %v", members, most, wantMost, warned)
			}
			for _, in := range all {
				healthy(t, in)
			}
		})
	}
}
