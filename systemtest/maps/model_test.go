//go:build slow

package maps_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

var seeds = flag.Uint64("maps.seeds", 3, "the number of schedules")

// salts is a map of seats by their salts.
type salts map[int]uint64

// digest is equal for equal maps.
func (s salts) digest() (sum uint64) {
	for n, salt := range s {
		sum += (salt ^ uint64(n)) * (2*uint64(n) + 1) //nolint:gosec // no seat is negative
	}
	return sum
}

// model is a show as plain Go has it.
type model struct {
	rows salts

	mu      sync.Mutex // guards history
	history []uint64   // the digest after each command that was answered
}

func (m *model) apply(c reseat, salt uint64) {
	for _, n := range c.Set {
		m.rows[n] = salt
	}
	for _, n := range c.Remove {
		delete(m.rows, n)
	}
	if c.Deletes {
		clear(m.rows)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.history = append(m.history, m.rows.digest())
}

func (m *model) newest() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.history) - 1
}

// visit is one loop over the changes of a show.
type visit struct {
	of    *model
	least int      // the place in the history when it began
	seen  []uint64 // the digest of its copy after each change
	stale bool
	ended bool // before the test did
}

// theatre is one schedule.
type theatre struct {
	t       *testing.T
	dice    *rand.Rand
	cluster *sheaftest.Cluster[string, entity.Event, entity.State[kinds]]
	models  [2]*model

	following context.Context
	followers sync.WaitGroup
	mu        sync.Mutex // guards visits
	visits    []*visit
}

// followOn starts a quick, a slow and a restless follower of each show on a member.
func (th *theatre) followOn(member int) {
	in := th.cluster.Member(member)
	for show := range shows {
		th.followers.Go(func() { th.follow(in, show, 0, 0) })
		th.followers.Go(func() { th.follow(in, show, 2*time.Second, 0) })
		th.followers.Go(func() {
			for th.follow(in, show, 0, 3) {
			}
		})
	}
}

// follow reports whether it has left its loop after some changes; 0 stands for never.
func (th *theatre) follow(in *entity.Instance[kinds], show int, pause time.Duration, most int) (hasLeft bool) {
	v := &visit{of: th.models[show], least: th.models[show].newest()}
	defer func() {
		v.ended = th.following.Err() == nil
		th.mu.Lock()
		defer th.mu.Unlock()
		th.visits = append(th.visits, v)
	}()

	copied := salts{}
	for change, err := range entity.FollowMap(th.following, in, seats, shows[show]) {
		if err != nil {
			v.stale = v.stale || errors.Is(err, entity.ErrStale)
			continue
		}
		v.stale = false
		for _, row := range change.Set {
			copied[row.Key] = row.Value.Salt
		}
		for _, n := range change.Removed {
			delete(copied, n)
		}
		v.seen = append(v.seen, copied.digest())
		if len(v.seen) == most {
			return true
		}
		<-time.After(pause)
	}
	return false
}

func (th *theatre) drawChange() reseat {
	const size = 1500
	d := th.dice
	c := reseat{Text: d.IntN(2) * 400, Deletes: d.IntN(15) == 0, Fails: d.IntN(10) == 0}
	most := []int{2, 2, 20, size}[d.IntN(4)] // the last makes a map that takes several patches
	for range d.IntN(most) + 1 {
		c.Set = append(c.Set, d.IntN(size))
	}
	from := d.IntN(size)
	for n := range d.IntN(most) {
		c.Remove = append(c.Remove, from+n/2)
	}
	return c
}

// command gives one on a member, and lets the model follow if it counts.
func (th *theatre) command(member int) {
	ctx, in := th.t.Context(), th.cluster.Member(member)
	if th.dice.IntN(4) > 0 {
		show, c := th.dice.IntN(2), th.drawChange()
		salt, err := entity.Ask(ctx, in, shows[show], c)
		if th.counts(err, c.Fails) {
			th.models[show].apply(c, salt)
		}
		return
	}

	c := reseatBoth{Each: [2]reseat{th.drawChange(), th.drawChange()}, Fails: th.dice.IntN(3) == 0}
	both, err := entity.Ask(ctx, in, "desk", c)
	if th.counts(err, c.Fails || c.Each[0].Fails || c.Each[1].Fails) {
		th.models[0].apply(c.Each[0], both[0])
		th.models[1].apply(c.Each[1], both[1])
	}
}

func (th *theatre) counts(err error, fails bool) bool {
	if (err != nil) != fails {
		th.t.Fatalf("got the error %v, want one: %v", err, fails)
	}
	return !fails
}

// step gives a few commands on one member, while another may be killed or cut off.
func (th *theatre) step() {
	member := th.dice.IntN(3)
	victim := (member + 1 + th.dice.IntN(2)) % 3
	fault, after := th.dice.IntN(6), time.Duration(th.dice.IntN(150))*time.Millisecond

	var commands sync.WaitGroup
	commands.Go(func() {
		for range 3 {
			th.command(member)
		}
	})
	<-time.After(after)
	switch fault {
	case 0, 1:
		th.cluster.Crash(victim)
		commands.Wait()
		th.cluster.Start(victim)
		th.followOn(victim)
	case 2:
		th.cluster.Cut(victim)
		<-time.After(8 * time.Second)
		th.cluster.Heal()
		commands.Wait()
	case 3:
		commands.Wait()
		must(th.t, th.cluster.Member(member).Erase(th.t.Context()))
	default:
		commands.Wait()
	}
}

// check wants each copy to have been the map after some command, in their order, and the last in the end.
func (th *theatre) check() {
	changes, lasting := 0, 0
	for _, v := range th.visits {
		history := v.of.history
		at := v.least
		for i, digest := range v.seen {
			later := slices.Index(history[at:], digest)
			if later < 0 {
				th.t.Fatalf("change %d of a follower gave a map that did not exist from command %d on", i, at)
			}
			at += later
		}
		changes += len(v.seen)
		if v.ended {
			continue
		}
		lasting++
		if v.stale || len(v.seen) == 0 || history[at] != history[len(history)-1] {
			th.t.Errorf("a follower has stayed at command %d of %d, stale: %v", at, len(history)-1, v.stale)
		}
	}
	if th.t.Log(changes, "changes"); lasting != 3*2*3 {
		th.t.Errorf("%d followers have lasted, want three of each show on each member", lasting)
	}
}

// This proves I28 for maps. The cluster keeps no key in memory that a table has.
func TestCopiesEqualTheMapThroughKills(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				th := &theatre{t: t, dice: rand.New(rand.NewPCG(seed, 0)), cluster: sheaftest.NewCluster(t, newApp(), 3)}
				for show := range th.models {
					th.models[show] = &model{rows: salts{}, history: []uint64{0}}
				}
				following, stop := context.WithCancel(t.Context())
				defer stop()
				th.following = following
				for member := range 3 {
					th.followOn(member)
				}

				for range 12 {
					th.step()
				}
				pass(40 * time.Second)
				stop()
				th.followers.Wait()
				th.check()
			})
		})
	}
}
