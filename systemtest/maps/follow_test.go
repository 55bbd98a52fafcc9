//go:build slow

package maps_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
	"github.com/sheaf-go/sheaf/vnode"
)

// house is one process, whose store a test can break and watch.
type house struct {
	t     *testing.T
	in    *entity.Instance[kinds]
	store *backendtest.Faults
}

func inHouse(t *testing.T, test func(*house)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { pass(time.Second) }) // the actor system ends a moment after Close
		h := &house{t: t}
		ctx := storehook.With(t.Context(), func(own backend.Objects) backend.Objects {
			h.store = backendtest.NewFaults(own, 1)
			return h.store
		})
		ctx = storehook.WithTables(ctx, storehook.Tables{Tuning: cold.Tuning{Keys: -1}})
		state := backend.ObjectStore("mem://", "n0")
		state.VnodeCapacity = 2
		state.Memory = 1 << 40

		var err error
		h.in, err = sheaf.Open(ctx, sheaf.Config{State: state}, newApp())
		must(t, err)
		defer func() { must(t, h.in.Close(t.Context())) }()
		test(h)
	})
}

func (h *house) do(c reseat) {
	h.t.Helper()
	_, err := entity.Ask(h.t.Context(), h.in, "matinee", c)
	must(h.t, err)
}

// follow returns a function that wants the next thing that a loop gets.
func (h *house) follow() (wants func(string), stop func()) {
	ctx, cancel := context.WithTimeout(h.t.Context(), 15*time.Minute) // a change that is missing fails the test
	h.t.Cleanup(cancel)
	next, stop := iter.Pull2(entity.FollowMap(ctx, h.in, seats, "matinee"))
	return func(want string) {
		h.t.Helper()
		change, err, _ := next()
		got := fmt.Sprint(len(change.Set), " set, removed ", change.Removed)
		if errors.Is(err, entity.ErrStale) {
			got = "stale"
		} else {
			must(h.t, err)
		}
		if got != want {
			h.t.Fatalf("got %.200s, want %s", got, want)
		}
	}, stop
}

func TestFollowerGetsAllRowsAndThenWhatChanges(t *testing.T) {
	inHouse(t, func(h *house) {
		wants, stop := h.follow()
		defer stop()
		wants("0 set, removed []")
		h.do(reseat{Set: upTo(3)})
		wants("3 set, removed []")
		h.do(reseat{Set: []int{1, 7}, Remove: []int{0, 7, 8}})
		wants("1 set, removed [0]")
		h.do(reseat{Deletes: true})
		wants("0 set, removed [1 2]")
		h.do(reseat{Set: upTo(1)})
		wants("1 set, removed []")
	})
}

func TestFollowerSeesNoChangeThatACrashCouldUndo(t *testing.T) {
	inHouse(t, func(h *house) {
		h.do(reseat{Set: upTo(1)})
		wants, stop := h.follow()
		defer stop()
		wants("1 set, removed []")

		outage := h.store.Add(backendtest.Rule{Op: backendtest.Create})
		soon, cancel := context.WithTimeout(h.t.Context(), time.Minute)
		defer cancel()
		if _, err := entity.Ask(soon, h.in, "matinee", reseat{Set: upTo(3000), Text: 400}); err == nil {
			h.t.Fatal("a command has a reply in the outage")
		}
		wants("stale")
		h.store.Remove(outage)
		wants("3000 set, removed []")
	})
}

func TestEmptyChangeEndsAnOutage(t *testing.T) {
	inHouse(t, func(h *house) {
		h.do(reseat{Set: upTo(3)})
		wants, stop := h.follow()
		defer stop()
		wants("3 set, removed []")
		outage := h.store.Add(backendtest.Rule{Op: backendtest.Get})
		wants("stale")
		h.store.Remove(outage)
		wants("0 set, removed []")
	})
}

// The pages are only in tables, so to read the whole map again would show in the requests.
func TestChangeAfterALongRestReadsOnlyItsPage(t *testing.T) {
	inHouse(t, func(h *house) {
		bytesRead := func(do func()) (n int) {
			before := len(h.store.Journal())
			do()
			for _, e := range h.store.Journal()[before:] {
				if e.Op == backendtest.Get {
					n += e.Bytes
				}
			}
			return n
		}
		h.do(reseat{Set: upTo(20_000), Text: 20})
		pass(time.Minute)
		wants, stop := h.follow()
		defer stop()
		whole := bytesRead(func() { wants("20000 set, removed []") })

		pass(10 * time.Minute)
		one := bytesRead(func() {
			h.do(reseat{Set: []int{777}})
			wants("1 set, removed []")
		})
		if h.t.Log(whole, "bytes for the map, and", one, "for a change"); one*10 > whole {
			h.t.Error("want a tenth at most")
		}
	})
}

func TestFollowMapNamesAMistakeOnce(t *testing.T) {
	inHouse(t, func(h *house) {
		unlisted := entity.NewCollection[Show, int, Seat]("boxes")
		for want, changes := range map[string]iter.Seq2[entity.Change[int, Seat], error]{
			"list its Part()": entity.FollowMap(h.t.Context(), h.in, unlisted, "matinee"),
			"bytes":           entity.FollowMap(h.t.Context(), h.in, seats, strings.Repeat("i", vnode.MaxKeyLen)),
		} {
			var all []error
			for _, err := range changes {
				all = append(all, err)
			}
			if len(all) != 1 || !strings.Contains(fmt.Sprint(all[0]), want) {
				h.t.Errorf("got %.400v, want one error with %q", all, want)
			}
		}
	})
}
