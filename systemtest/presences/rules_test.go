//go:build slow

package presences_test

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
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestLockEndsWithItsPresence(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		ann := openAs(t, c.Member(0), "r", guest{Name: "ann", Edits: true})
		_, err := entity.Join(t.Context(), c.Member(1), "r", "bob", guest{Name: "bob", Edits: true})
		if _, isRefused := errors.AsType[*sheaf.RefusedError](err); !isRefused || !errors.Is(err, errTaken) {
			t.Fatalf("the second editor gets %v, want a refusal", err)
		}

		must(t, ann.Leave(t.Context()))
		must(t, ann.Leave(t.Context()))
		openAs(t, c.Member(1), "r", guest{Name: "bob", Edits: true})
		wantLog(t, c.Member(2), "r", "ann joined, ann left, bob joined")
		if err := ann.Show("late"); !errors.Is(err, entity.ErrPresenceEnded) {
			t.Errorf("Show after Leave says %v", err)
		}
	})
}

func TestLostConnectionLeavesAfterItsGrace(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		open(t, c.Member(0), "r", "ann").drop()
		dropped := time.Now()
		synctest.Sleep(time.Second)
		if got, want := c.Member(0).Status().Presences, (api.PresenceStatus{InGrace: 1, Entities: 1}); got != want {
			t.Errorf("the status has %+v, want %+v", got, want)
		}

		synctest.Sleep(time.Minute)
		took := wantLog(t, c.Member(1), "r", "ann joined, ann left").Sub(dropped)
		if took < grace || took > grace+time.Second {
			t.Errorf("it has left after %v, want %v", took, grace)
		}
		if got := c.Member(0).Status().Presences; got != (api.PresenceStatus{}) {
			t.Errorf("the status still has %+v", got)
		}
	})
}

// The order of the first connection comes after the resume, and names a link that is gone.
func TestResumeRunsNoMethod(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		first := open(t, c.Member(0), "r", "ann")
		first.drop()
		synctest.Sleep(grace - time.Second/50)
		second := open(t, c.Member(1), "r", "ann")
		third := open(t, c.Member(2), "r", "ann")
		second.wantEnd(t, entity.ErrPresenceLost)
		if err := second.Leave(t.Context()); !errors.Is(err, entity.ErrPresenceLost) {
			t.Errorf("Leave of a connection that was replaced says %v", err)
		}

		synctest.Sleep(time.Minute)
		wantLog(t, c.Member(0), "r", "ann joined")
		if second.ID() != first.ID() || third.ID() != first.ID() || third.Context().Err() != nil {
			t.Errorf("the ids are %s, %s and %s, and the last has ended: %v",
				first.ID(), second.ID(), third.ID(), third.Context().Err())
		}
	})
}

func TestOnlyTheSameKeyAndVisitResume(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		for _, x := range []struct{ key, name string }{{"k", "ann"}, {"k", "eve"}, {"l", "ann"}, {"", "x"}, {"", "x"}} {
			_, err := entity.Join(t.Context(), c.Member(0), "r", x.key, guest{Name: x.name})
			must(t, err)
		}
		wantLog(t, c.Member(0), "r", "ann joined, eve joined, ann joined, x joined, x joined")
	})
}

func TestEntityEndsAPresence(t *testing.T) {
	for name, x := range map[string]struct {
		end  func(id string) entity.Event
		want string // empty if it stays
	}{
		"at once": {func(id string) entity.Event { return entity.Telling("r", kick{ID: id}) }, "ann joined, ann left"},
		"before a wait": {
			func(id string) entity.Event { return entity.Telling("r", kick{ID: id, Sleeps: time.Second}) },
			"ann joined, ann left",
		},
		"in a transaction": {
			func(id string) entity.Event { return entity.Telling("office", purge{Room: "r", ID: id}) },
			"ann joined, ann left",
		},
		"refused": {end: func(id string) entity.Event { return entity.Telling("r", kick{ID: id, Refuses: true}) }},
		"refused transaction": {
			end: func(id string) entity.Event { return entity.Telling("office", purge{"r", id, true}) },
		},
		"another id": {end: func(id string) entity.Event { return entity.Telling("r", kick{ID: id[:4]}) }},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, c *cluster) {
				ann := open(t, c.Member(0), "r", "ann")
				synctest.Sleep(time.Second)
				if _, err := sheaf.Ask[sheaf.Ignored](t.Context(), c.Member(1), x.end(ann.ID())); !errors.Is(err, errTaken) {
					must(t, err)
				}
				if x.want == "" {
					ann.wantEnd(t, nil)
					wantLog(t, c.Member(2), "r", "ann joined")
					return
				}
				if took := ann.wantEnd(t, entity.ErrPresenceEnded); took > time.Second/2 {
					t.Errorf("the connection has ended after %v", took)
				}
				synctest.Sleep(time.Minute)
				wantLog(t, c.Member(2), "r", x.want)
			})
		})
	}
}

// No list ever has its link.
func TestPresenceThatEndsInItsJoin(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		openAs(t, c.Member(0), "r", guest{Name: "ann", IsBarred: true}).wantEnd(t, entity.ErrPresenceEnded)
		wantLog(t, c.Member(0), "r", "ann joined, ann left")
	})
}

func TestLeaveRunsOnceIfAHolderAndItsConnectionBothEndIt(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		ann := open(t, c.Member(0), "r", "ann")
		var kicked sync.WaitGroup
		kicked.Go(func() { must(t, entity.Tell(t.Context(), c.Member(1), "r", kick{ID: ann.ID(), Sleeps: time.Minute})) })
		synctest.Sleep(time.Second)
		must(t, ann.Leave(t.Context()))
		kicked.Wait()
		synctest.Sleep(time.Minute)
		wantLog(t, c.Member(0), "r", "ann joined, ann left")
	})
}

func TestDeletionEndsPresences(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		ann := open(t, c.Member(0), "r", "ann")
		open(t, c.Member(1), "r", "bob").drop()
		must(t, entity.Tell(t.Context(), c.Member(2), "r", demolish{}))
		ann.wantEnd(t, entity.ErrPresenceEnded)
		synctest.Sleep(time.Minute)
		if left := c.States(); len(left) > 0 {
			t.Errorf("the store has %v", left)
		}
	})
}

// licensee holds a seat of a licence, which its Leave gives back.
type licensee struct{ Name string }

func (licensee) Join(_ *entity.Turn, r *Room) error {
	r.Editor = "licences"
	return nil
}

func (v licensee) Leave(t *entity.Turn, r *Room) { entity.Send(t, r.Editor, giveBack(v)) }

type giveBack licensee

func (c giveBack) Apply(t *entity.Turn, r *Room) error {
	r.say(t, c.Name)
	return nil
}

// closeDown ends a presence, sleeps, and deletes its room.
type closeDown struct{ Kicks string }

func (c closeDown) Apply(t *entity.Turn, _ *Room) error {
	t.EndPresence(c.Kicks)
	err := t.Sleep(2 * grace)
	t.Delete()
	return err
}

// Of those who drop out during the hold, more wait for their Leave than a state keeps timers.
func TestDeletionRunsEachLeaveOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		app := newApp(entity.Joins[licensee](), entity.Applies[giveBack](), entity.Applies[closeDown]())
		in := sheaftest.NewCluster(t, app, 1).Member(0)
		dropping, drop := context.WithCancel(t.Context())
		defer drop()
		join := func(ctx context.Context, name string) string {
			p, err := entity.Join(ctx, in, "r", "", licensee{name})
			must(t, err)
			return p.ID()
		}
		want := []string{"kicked", "stays"}
		kicked := join(t.Context(), "kicked")
		join(t.Context(), "stays")
		for i := range 3 * work.ShelfSize {
			want = append(want, fmt.Sprint("drops ", i))
			join(dropping, want[len(want)-1])
		}

		time.AfterFunc(time.Second, drop)
		must(t, entity.Tell(t.Context(), in, "r", closeDown{kicked}))
		synctest.Sleep(time.Minute)
		licences, err := entity.Get[Room](t.Context(), in, "licences")
		must(t, err)
		if got := slices.Sorted(slices.Values(licences.Log)); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
			t.Errorf("these have given their seats back: %q, want %q", got, want)
		}
	})
}

// unlock takes itself for a part of a presence.
type unlock struct{}

func (unlock) Apply(t *entity.Turn, _ *Room) error {
	t.EndPresence(t.Presence())
	return nil
}

func TestCommandHasNoPresence(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		in := sheaftest.NewCluster(t, newApp(entity.Applies[unlock]()), 1).Member(0)
		if err := entity.Tell(t.Context(), in, "r", unlock{}); !strings.Contains(fmt.Sprint(err), "only Join and Leave") {
			t.Errorf("got %v, want the panic of Presence", err)
		}
	})
}

func TestPresenceLeavesNoKeyBehind(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		p, err := entity.Join(t.Context(), c.Member(0), "r", "", lurker{})
		must(t, err)
		c.Skip(24 * time.Hour)
		must(t, p.Context().Err())
		must(t, p.Leave(t.Context()))
		if left := c.States(); len(left) > 0 {
			t.Errorf("the store has %v", left)
		}
	})
}

// A resume passes the holder. Join and Leave wait for it, in the order of their arrivals.
func TestPresencesBesideAHolder(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		openAs(t, c.Member(0), "r", guest{Name: "ann", Edits: true})
		var waiting sync.WaitGroup
		begin := func(f func()) {
			waiting.Go(f)
			synctest.Sleep(time.Second)
		}
		begin(func() { must(t, entity.Tell(t.Context(), c.Member(1), "r", nap{5 * time.Minute})) })

		began := time.Now()
		ann := openAs(t, c.Member(1), "r", guest{Name: "ann", Edits: true})
		if took := time.Since(began); took > time.Second {
			t.Errorf("the resume has taken %v", took)
		}
		begin(func() { must(t, entity.Tell(t.Context(), c.Member(1), "r", save{ann.ID()})) })
		must(t, ann.Leave(t.Context()))
		var first, second *tab
		begin(func() { first = openAs(t, c.Member(2), "r", guest{Name: "bob", Edits: true}) })
		begin(func() { second = openAs(t, c.Member(0), "r", guest{Name: "bob", Edits: true}) })
		waiting.Wait()
		first.wantEnd(t, entity.ErrPresenceLost)
		if first.ID() != second.ID() || second.Context().Err() != nil {
			t.Errorf("the second join with one key has %s and %v, want the presence %s",
				second.ID(), second.Context().Err(), first.ID())
		}
		wantLog(t, c.Member(0), "r", "ann joined, awake, saved, ann left, bob joined")
	})
}

// Its caller has gone, so nobody else could end it.
func TestAbandonedJoinLeaves(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		openAs(t, c.Member(0), "r", guest{Name: "ann", Edits: true})
		go func() { _ = entity.Tell(t.Context(), c.Member(1), "r", nap{time.Minute}) }()
		synctest.Sleep(time.Second)
		for _, g := range []guest{{Name: "bob"}, {Name: "eve", Edits: true}} {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if _, err := entity.Join(ctx, c.Member(0), "r", "", g); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s gets %v, want the end of the context", g.Name, err)
			}
			cancel()
		}
		synctest.Sleep(2 * time.Minute)
		wantLog(t, c.Member(0), "r", "ann joined, awake, bob joined, bob left")
		must(t, c.Member(0).Flush(t.Context())) // the refusal of eve is no rejected event
	})
}

func TestFullEntityStillResumes(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		join := func(n int) error {
			_, err := entity.Join(t.Context(), c.Member(n%3), "r", fmt.Sprint(n/2), lurker{})
			return err
		}
		var joins sync.WaitGroup
		for n := range 1000 {
			joins.Go(func() { must(t, join(2*n)) })
		}
		joins.Wait()
		if err := join(2000); !errors.Is(err, entity.ErrFull) {
			t.Errorf("one more gets %v, want ErrFull", err)
		}
		must(t, join(1))
	})
}

func TestMistakesAreNamed(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		in := c.Member(0)
		ann := open(t, in, "r", "ann")
		_, tooLarge := entity.Join(t.Context(), in, "r", "", guest{Name: strings.Repeat("x", 5000)})
		_, longID := entity.Join(t.Context(), in, strings.Repeat("x", 5000), "", guest{})
		_, unlisted := entity.Join(t.Context(), in, "r", "", sleeper{})
		var asCommand entity.Event
		must(t, asCommand.UnmarshalJSON([]byte(`{"Entity": "Room/r", "Command": "guest"}`)))
		_, sent := sheaf.Ask[sheaf.Ignored](t.Context(), in, asCommand)

		for want, err := range map[string]error{
			"at most 4096":             tooLarge,
			"5005 bytes":               longID,
			"sleeper with entity.Join": unlisted,
			"give it to entity.Join":   sent,
			"at most 16384":            ann.Show(strings.Repeat("x", 20_000)),
			"show a value":             ann.Show(func() {}),
		} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %.200v, want an error with %q", err, want)
			}
		}
		wantLog(t, in, "r", "ann joined")
	})
}

// sleeper tries to wait in its Join.
type sleeper struct{}

func (sleeper) Join(t *entity.Turn, _ *Room) error { return t.Sleep(time.Second) }
func (sleeper) Leave(*entity.Turn, *Room)          {}
