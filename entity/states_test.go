//go:build slow

package entity_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/sheaftest"
	"github.com/sheaf-go/sheaf/vnode"
)

// screen has all that a loop over the states of an account has got.
type screen struct {
	mu    sync.Mutex // guards lines
	lines []string
}

func watchAccount(t *testing.T, in *entity.Instance[Bank], id string) *screen {
	t.Helper()
	s := new(screen)
	ctx := t.Context()
	go func() {
		for a, err := range entity.States[Account](ctx, in, id) {
			switch {
			case errors.Is(err, entity.ErrStale):
				s.show("stale") // the loop continues when the entity can be read again
			case err != nil:
				s.show("end")
			case a == nil:
				s.show("none")
			default:
				s.show(fmt.Sprint(a.Cents))
			}
		}
	}()
	synctest.Wait()
	return s
}

func (s *screen) show(line string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = append(s.lines, line)
}

func (s *screen) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.lines, " ")
}

func (s *screen) last() string {
	all := s.String()
	return all[strings.LastIndex(all, " ")+1:]
}

func TestStatesShowsEachChangeUntilTheInstanceEnds(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(directApp())
		ann := watchAccount(t, b.in, "ann")
		for _, command := range []entity.Event{
			entity.Telling("ann", credit{5}),
			entity.Telling("ann", credit{0}),
			entity.Telling("bob", credit{1}),
			entity.Telling("ann", Shut{}),
			entity.Telling("ann", credit{5}),
		} {
			b.do(command)
			pass(time.Second)
		}
		pass(2 * time.Minute)
		must(t, b.in.Close(t.Context()))
		late := watchAccount(t, b.in, "ann")
		pass(100 * time.Millisecond) // a read rests first
		want(t, "the states", ann.String(), "none 5 none 5 end")
		want(t, "the states after the end", late.String(), "end")
	})
}

func TestStatesBeginsWithAllThatWasAnswered(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(directApp())
		watchAccount(t, b.in, "ann") // its reads rest, so they lag behind the commands below
		for cents := 1; cents <= 20; cents++ {
			must(t, entity.Tell(t.Context(), b.in, "ann", credit{1}))
			for a, err := range entity.States[Account](t.Context(), b.in, "ann") {
				must(t, err)
				want(t, "the first state", a.Cents, cents)
				break
			}
		}
	})
}

func TestStatesRefusesAnIDThatIsTooLong(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(directApp())
		var all []error
		for _, err := range entity.States[Account](t.Context(), b.in, strings.Repeat("a", vnode.MaxKeyLen)) {
			all = append(all, err)
		}
		_, isTooLong := errors.AsType[*vnode.KeyTooLongError](errors.Join(all...))
		want(t, "the errors, and their type", fmt.Sprint(len(all), isTooLong), "1 true")
	})
}

func TestWatchedEntityNeedsNoEpochForAReply(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { pass(time.Millisecond) }) // the actor system ends a moment after Close
		state := backend.Disk(t.TempDir())
		state.VnodeCapacity = 2
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, directApp())
		must(t, err)
		defer func() { must(t, in.Close(t.Context())) }()
		ann := watchAccount(t, in, "ann")

		const changes, gap = 100, 50 * time.Millisecond
		before := in.Status().Epoch
		for cents := 1; cents <= changes; cents++ {
			must(t, entity.Tell(t.Context(), in, "ann", credit{1}))
			pass(gap)
			want(t, "the newest state", ann.last(), fmt.Sprint(cents))
		}
		if epochs := in.Status().Epoch - before; epochs > 10 {
			t.Errorf("%d changes in %v took %d epochs", changes, changes*gap, epochs)
		}
	})
}

func TestStatesShowsNoChangeThatACrashCouldUndo(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { pass(time.Millisecond) }) // the actor system ends a moment after Close
		var store *backendtest.Faults
		ctx := storehook.With(t.Context(), func(own backend.Objects) backend.Objects {
			store = backendtest.NewFaults(own, 1)
			return store
		})
		in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Local(t.TempDir())}, directApp())
		must(t, err)
		defer func() { must(t, in.Close(t.Context())) }()
		must(t, entity.Tell(ctx, in, "ann", credit{1}))
		ann := watchAccount(t, in, "ann")
		pass(time.Second)

		outage := store.Add(backendtest.Rule{Op: backendtest.Create})
		soon, cancel := context.WithTimeout(ctx, time.Minute)
		defer cancel()
		want(t, "the command has a reply", entity.Tell(soon, in, "ann", credit{1}) == nil, false)
		want(t, "the states in the outage", ann.String(), "1 stale")
		late := watchAccount(t, in, "ann")
		want(t, "the states of a later watcher", late.String(), "stale")

		store.Remove(outage)
		pass(time.Minute)
		want(t, "the states", ann.String()+", "+late.String(), "1 stale 2, stale 2")
	})
}

func TestStatesContinuesThroughMovesFailoversAndCuts(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, directApp(), 2)
		ids := strings.Fields("a b c d e f g h i j k l") // every member owns some
		screens := map[int][]*screen{}
		watchOn := func(member int) {
			for _, id := range ids {
				screens[member] = append(screens[member], watchAccount(t, c.Member(member), id))
			}
		}
		wantOn := func(member int, when, wanted string) {
			t.Helper()
			for i, s := range screens[member] {
				want(t, fmt.Sprintf("%s, account %s on member %d (%v)", when, ids[i], member, s), s.last(), wanted)
			}
		}
		creditAll := func(member int) {
			for _, id := range ids {
				must(t, entity.Tell(t.Context(), c.Member(member), id, credit{1}))
			}
			pass(200 * time.Millisecond)
		}

		watchOn(1)
		creditAll(0)
		wantOn(1, "at first", "1")
		c.Start(2)
		watchOn(2)
		creditAll(0)
		wantOn(1, "after a move", "2")
		c.Crash(0)
		creditAll(2)
		wantOn(1, "after a failover", "3")

		// A member that is cut off may go on owning an entity as far as it knows. It must not show
		// the old state as the newest.
		c.Start(0)
		cut := 1
		if c.Coordinator() == cut {
			cut = 2
		}
		c.Cut(cut)
		pass(time.Minute)
		creditAll(0)
		pass(40 * time.Second)
		for _, s := range screens[cut] {
			want(t, fmt.Sprint("a member that is cut off says so: ", s), slices.Contains([]string{"stale", "4"}, s.last()), true)
		}
		c.Heal()
		pass(time.Minute)
		wantOn(1, "after the cut", "4")
		wantOn(2, "after the cut", "4")
	})
}

func TestRareCommitsMakeNoWatcherStale(t *testing.T) {
	t.Parallel()
	for name, cfg := range map[string]sheaf.Config{
		"budget":     {RecordsPerSecond: 0.1},
		"long epoch": {Epoch: time.Hour},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { pass(time.Millisecond) }) // the actor system ends a moment after Close
				cfg.State = backend.ObjectStore("mem://", "n0")
				cfg.State.VnodeCapacity = 2
				in, err := sheaf.Open(t.Context(), cfg, directApp())
				must(t, err)
				defer func() { must(t, in.Close(t.Context())) }()
				p, err := in.Producer(t.Context(), "feeder")
				must(t, err)
				ann := watchAccount(t, in, "ann")
				for range 120 {
					_, err := p.Send(t.Context(), entity.Telling("ann", credit{1}))
					must(t, err)
					pass(time.Second)
				}
				pass(30 * time.Second)
				if got := ann.String(); strings.Contains(got, "stale") || ann.last() != "120" {
					t.Errorf("got the states %s, want 120 last, and none stale", got)
				}
			})
		})
	}
}
