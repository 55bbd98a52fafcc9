//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

// severed is an elastic cluster of two members that can be cut off from each other. Both reach the store.
type severed struct {
	all     []*tallyInstance
	proxies []*proxy
	stores  []*backendtest.Faults
}

func newSevered(t *testing.T) *severed {
	t.Helper()
	s, url := &severed{}, "file://"+t.TempDir()
	for i := range 2 {
		cfg := elastic(url, fmt.Sprint("n", i))
		cfg.Membership, cfg.State.Cluster.Listen = blind{}, proctest.FreeAddress(t)
		way := newProxy(t, cfg.State.Cluster.Listen)
		cfg.State.Cluster.Advertise = way.l.Addr().String()
		ctx := storehook.With(t.Context(), func(objects backend.Objects) backend.Objects {
			s.stores = append(s.stores, backendtest.NewFaults(objects, 1))
			return s.stores[i]
		})
		in, err := sheaf.Open(ctx, cfg, tallies())
		check(t, err)
		abortAtEnd(t, in)
		s.proxies = append(s.proxies, way)
		s.all = append(s.all, in)
	}
	return s
}

// cut cuts the members off from each other, and waits until the second has taken over all vnodes and sources of the
// first.
func (s *severed) cut(ctx context.Context, t *testing.T) {
	t.Helper()

	// The first coordinates, and would keep the cluster if it could write a record.
	held := s.stores[0].Add(backendtest.Rule{Op: backendtest.Create, Key: "ledger/*", Hold: true})
	defer held.Release()
	defer s.stores[0].Remove(held)
	for _, d := range s.proxies {
		d.shut()
	}
	await(ctx, t, "the second alone", func() bool {
		st := s.all[1].Status()
		return st.Coordinator.Instance == "n1" && st.Owned == 16
	})
}

func (s *severed) heal(t *testing.T) {
	t.Helper()
	for _, d := range s.proxies {
		d.reopen(t)
	}
}

// wantFenced waits until a resumable producer is fenced, and checks that each of its methods returns ErrFenced.
func wantFenced(ctx context.Context, t *testing.T, r *sheaf.Resumable[event]) {
	t.Helper()
	await(ctx, t, "the producer that was opened before is fenced", func() bool { return r.Send(ctx, 1, event{}) != nil })
	wantError(t, "send", r.Send(ctx, 1, event{}), sheaf.ErrFenced)
	wantError(t, "flush", r.Flush(ctx), sheaf.ErrFenced)
	wantError(t, "finish", r.Finish(ctx), sheaf.ErrFenced)
}

// wantCounted checks that every event of push up to a number has counted once. It waits until all vnodes answer.
func wantCounted(ctx context.Context, t *testing.T, in *tallyInstance, to int64) {
	t.Helper()
	var got int64
	await(ctx, t, "all vnodes answer", func() bool {
		scan := in.Scan(ctx)
		got = 0
		for _, n := range scan.All() {
			got += n
		}
		return scan.Err() == nil
	})
	if want := to * (to + 1) / 2; got != want {
		t.Errorf("the events add up to %d, want %d", got, want)
	}
}

// TestResumableOpenedElsewhereIsFenced cuts a member off, opens its resumable producer on another member, and ends the
// partition. The first producer is fenced and its name can be opened again, epochs are sealed, and each event counts
// once (I4).
func TestResumableOpenedElsewhereIsFenced(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), realPatience)
	defer cancel()
	s := newSevered(t)
	first := resumable(t, s.all[0], "r")
	push(t, first, 1, 50)
	flush(t, first)
	push(t, first, 51, 60)
	s.cut(ctx, t)

	second := resumable(t, s.all[1], "r")
	push(t, second, second.Sealed()+1, 200)
	flush(t, second)
	s.heal(t)
	wantFenced(ctx, t, first)
	await(ctx, t, "even shares", func() bool { return evenly(s.all...) })
	push(t, second, 201, 300)
	flush(t, second)
	wantCounted(ctx, t, s.all[0], 300)

	_, err := s.all[0].Resumable(ctx, "r")
	wantError(t, "open it where it was first", err, sheaf.ErrAttached)
	if err := s.all[1].Close(ctx); err != nil {
		t.Fatal(err)
	}
	again := resumable(t, s.all[0], "r")
	if again.Sealed() != 300 {
		t.Errorf("opened again behind %d, want 300", again.Sealed())
	}
	push(t, again, 301, 310)
	flush(t, again)
	wantCounted(ctx, t, s.all[0], 310)
}
