//go:build slow

package systemtest_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// slowly gives an app a key whose update takes 20 ms. An event for a key "to K" is sent on to K.
func slowly(slow string) func(*tallyApp) {
	return func(app *tallyApp) {
		app.Update = func(turn *sheaf.Turn, sum *int64, e event) error {
			if to, sends := strings.CutPrefix(e.Key, "to "); sends {
				sheaf.Send(turn, event{Key: to, Add: e.Add})
			}
			if sheaf.KeyOf[string](turn) == slow {
				quiet(20*time.Millisecond + time.Microsecond) // or else, in virtual time, each look for slow vnodes falls on the end of a batch
			}
			*sum += e.Add
			sheaf.Answer(turn, *sum)
			return nil
		}
	}
}

// answersInTime asks 20 keys at once.
func answersInTime(t *testing.T, p *tallyProducer) {
	t.Helper()
	ctx := inTime(t)
	var callers sync.WaitGroup
	for i := range 20 {
		callers.Go(func() {
			if _, err := sheaf.Ask[int64](ctx, p, event{Key: fmt.Sprint("asked ", i)}); err != nil {
				t.Errorf("key %d: %.300v", i, err)
			}
		})
	}
	callers.Wait()
}

// A backlog of a minute for one key follows fast events, so nothing has warned of it. Its key is on
// the member of its sender, or on another. The store answers at once, or as late as a bucket does:
// then the vnode drops its batches for a while after its restart, which is no room for more.
func TestSlowKeyWithABacklogStopsNoAnswers(t *testing.T) {
	slowtest.Bulky(t)
	t.Parallel()
	inputs := map[string]backlogSender{
		"source":       attachBacklog,
		"several keys": attachBacklog,
		"resumable": func(t *testing.T, c *virtualCluster, events []event) error {
			r, err := c.all[0].Resumable(t.Context(), "r")
			if err != nil {
				return err
			}
			return r.SendBatch(t.Context(), 1, events)
		},
		"producer": func(t *testing.T, c *virtualCluster, events []event) error {
			_, err := producer(t, c.all[0], "p").SendBatch(t.Context(), events)
			return err
		},
		"client": func(t *testing.T, c *virtualCluster, events []event) error {
			p, err := c.client().Producer(t.Context(), "p")
			if err == nil {
				send(t, p, events...)
			}
			return err
		},
	}
	for name, begin := range inputs {
		for owner := range 2 {
			for _, delay := range []time.Duration{0, 100 * time.Millisecond} {
				t.Run(fmt.Sprint(name, " to member ", owner, " with reads of ", delay), func(t *testing.T) {
					t.Parallel()
					var slow string
					inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
						delayRestores(t, c, slow, delay)
						answersBesideBacklog(t, c, c.all[owner], slow, begin)
					}, func(c *virtualCluster) {
						slow = c.keyOf(owner)
						c.change = func(app *tallyApp) {
							if slowly(slow)(app); name == "several keys" {
								app.KeyOf = nil
								app.KeysOf = func(keys []string, e event) []string { return append(keys, e.Key) }
							}
						}
						for i := range c.configs {
							c.configs[i].Epoch = time.Second
						}
					})
				})
			}
		}
	}
}

// The vnode restarts for another reason, after it was found slow and before its backlog is taken back.
// Nothing is in flight then, but the next cut still lies behind the backlog.
func TestSlowKeyThatPanicsStopsNoAnswers(t *testing.T) {
	slowtest.Bulky(t)
	t.Parallel()
	for owner := range 2 {
		t.Run(fmt.Sprint("on member ", owner), func(t *testing.T) {
			t.Parallel()
			var slow string
			var panicked atomic.Bool
			inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
				answersBesideBacklog(t, c, c.all[owner], slow, attachBacklog)
				if !panicked.Load() {
					t.Error("the update has not panicked")
				}
			}, func(c *virtualCluster) {
				slow = c.keyOf(owner)
				c.change = func(app *tallyApp) {
					slowly(slow)(app)
					update := app.Update
					app.Update = func(turn *sheaf.Turn, sum *int64, e event) error {
						const after = 175 // events, which take 3.5 s
						if e.Key == slow && *sum == after && !panicked.Swap(true) {
							panic("once")
						}
						return update(turn, sum, e)
					}
				}
				for i := range c.configs {
					c.configs[i].Epoch = time.Second
				}
			})
		})
	}
}

// backlogSender brings events into a cluster, through one kind of input.
type backlogSender func(*testing.T, *virtualCluster, []event) error

func attachBacklog(t *testing.T, c *virtualCluster, events []event) error {
	t.Helper()
	_, err := c.all[0].Attach(t.Context(), "s", scripted(events))
	return err
}

// delayRestores gives the vnode of a key a state to load, and makes each read of a state take a time.
func delayRestores(t *testing.T, c *virtualCluster, key string, delay time.Duration) {
	t.Helper()
	if delay == 0 {
		return
	}
	send(t, producer(t, c.all[0], "first"), event{Key: key})
	flush(t, c.all[0])
	for _, store := range c.faults {
		store.Add(backendtest.Rule{Op: backendtest.Get, Delay: delay})
	}
}

// answersBesideBacklog sends a backlog for a slow key, and expects that other keys answer in time.
func answersBesideBacklog(t *testing.T, c *virtualCluster, owner *tallyInstance, slow string, begin backlogSender) {
	t.Helper()
	const backlog = 3000
	web := producer(t, c.all[1], "web")
	events := slices.Concat(repeated(500), slices.Repeat([]event{{Key: slow, Add: 1}}, backlog), repeated(500))
	if err := begin(t, c, events); err != nil {
		t.Fatal(err)
	}
	quiet(100 * time.Millisecond)
	answersInTime(t, web)
	quiet(10 * time.Second)
	answersInTime(t, web)
	err := problemOf(owner, api.ProblemSlow)
	if err == nil || !strings.Contains(err.Error(), fmt.Sprintf("key %q", slow)) {
		t.Errorf("the problem is %v, want one that names %s", err, slow)
	}
	quiet(time.Minute)
	flush(t, c.all[0])
	if got := live(t, c.all[0]); got[slow] != backlog || got["key 0"] != 100 || got["key 9"] != 100 {
		t.Errorf("got %v, want %d for %s, and 100 for the others", got, backlog, slow)
	}
	healthy(t, owner)
}

// Each event of a backlog makes a fast key send one to the slow key, which has been slow with such events before.
func TestSlowKeyHoldsBackTheInputsThatSendToIt(t *testing.T) {
	t.Parallel()
	for _, input := range []string{"source", "producer"} {
		t.Run(input, func(t *testing.T) {
			t.Parallel()
			bubble(t, func(t *testing.T, s *store) {
				app, events := tallies(), slices.Repeat([]event{{Key: "to slow", Add: 1}}, 3000)
				slowly("slow")(&app)
				app.Sends = true
				in := s.open(small(), app)
				web, p := producer(t, in, "web"), producer(t, in, "p")
				send(t, p, events[:200]...)
				quiet(5 * time.Second)
				var sender sync.WaitGroup
				if input == "producer" {
					sender.Go(func() { send(t, p, events...) })
				} else if _, err := in.Attach(t.Context(), "s", scripted(events)); err != nil {
					t.Fatal(err)
				}
				for range 8 {
					quiet(5 * time.Second)
					answersInTime(t, web)
				}
				sender.Wait()
				quiet(time.Minute)
				if got := live(t, in)["slow"]; got != 3200 {
					t.Errorf("the slow key has %d, want 3200", got)
				}
			})
		})
	}
}

// A slow key fills only its part of a producer's history, and gets its events in order, also across a crash of its member.
func TestSlowKeyLeavesRoomInItsProducer(t *testing.T) {
	t.Parallel()
	var slow string
	inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
		p := producer(t, c.all[0], "p")
		var sender sync.WaitGroup
		sender.Go(func() {
			for n := range int64(3000) {
				send(t, p, event{Key: slow, Add: n + 1})
			}
		})
		quiet(20 * time.Second)
		if held := c.all[0].Status().Held; len(held) != 1 || !strings.Contains(held[0], "slow vnode") {
			t.Errorf("held by %q, want the slow vnode", held)
		}
		if _, err := sheaf.Ask[int64](inTime(t), p, event{Key: c.keyOf(0)}); err != nil {
			t.Error(err)
		}
		c.crash(1)
		c.open(1)
		sender.Wait()
		flush(t, p)
		if got := live(t, c.all[0])[slow]; got != 3000 {
			t.Errorf("the slow key has got %d events in order, want 3000", got)
		}
	}, func(c *virtualCluster) {
		slow = c.keyOf(1)
		c.change = func(app *tallyApp) {
			app.Update = func(turn *sheaf.Turn, last *int64, e event) error {
				if e.Key == slow {
					quiet(20 * time.Millisecond)
				}
				if e.Add == *last+1 {
					*last = e.Add
				}
				sheaf.Answer(turn, *last)
				return nil
			}
		}
		for i := range c.configs {
			c.configs[i].Epoch, c.configs[i].State.Cluster.Limits = time.Second, backend.Limits{History: 256 << 10, InFlight: 64 << 10, Message: 64 << 10}
		}
	})
}
