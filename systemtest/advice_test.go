//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// The tests here make a mistake, read the advice in its error, and follow it (I15).

func advises(t *testing.T, err error, advice string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), advice) {
		t.Fatalf("got %v, want the advice %q", err, advice)
	}
}

// sealsOneMore seals an event for the key a, whose tally is then want.
func sealsOneMore(t *testing.T, in *tallyInstance, want int64) {
	t.Helper()
	p := producer(t, in, "one more")
	send(t, p, event{Key: "a", Add: 1})
	flush(t, p)
	if got := live(t, in)["a"]; got != want {
		t.Errorf("got the tally %d, want %d", got, want)
	}
}

func TestAdviceForAMemberOfAStaticCluster(t *testing.T) {
	t.Parallel()
	for advice, change := range map[string]func(*backend.Config, *tallyApp){
		"close all members first":                  func(_ *backend.Config, app *tallyApp) { app.Version = 1 },
		"merger_instance must be the same for all": func(c *backend.Config, _ *tallyApp) { c.MergerInstance = "n1" },
		"close all of them first": func(c *backend.Config, _ *tallyApp) {
			c.Discovery, c.SeedPeers, c.Vnodes = backend.DiscoveryDynamic, nil, nil
		},
	} {
		inCluster(t, 2, func(t *testing.T, c *virtualCluster) {
			changed := func(i int) (err error) {
				cfg, app := c.configs[i], tallies()
				if change(&cfg.State, &app); cfg.State.SeedPeers == nil {
					cfg.Membership = c.roster.Membership(0)
				}
				c.all[i], err = c.tryOpen(cfg, app)
				return err
			}
			sealsOneMore(t, c.all[0], 1)
			closeAll(t, c.all[1])
			advises(t, changed(1), advice)
			closeAll(t, c.all[0])
			other := make(chan error)
			go func() { other <- changed(1) }()
			if err := errors.Join(changed(0), <-other); err != nil {
				t.Fatalf("%s: %v", advice, err)
			}
			sealsOneMore(t, c.all[1], 2)
		})
	}
}

// tryOpen opens an instance with the cluster's store and network.
func (c *virtualCluster) tryOpen(cfg sheaf.Config, app tallyApp) (*tallyInstance, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	in, err := sheaf.Open(c.on(ctx, c.s.objects), cfg, app)
	if err == nil {
		abortAtEnd(c.t, in)
	}
	return in, err
}

func TestAdviceForAnIdInUse(t *testing.T) {
	t.Parallel()
	for advice, id := range map[string]string{"stop it first": "n1", "an id of its own": "n2"} {
		virtually(t, func(t *testing.T, c *virtualCluster) {
			first := c.newcomers("n1")[0]
			sealsOneMore(t, first, 1)
			second := func(id string) (*tallyInstance, error) {
				state := backend.ObjectStore("mem://", id)
				state.VnodeCapacity, state.Discovery, state.Cluster.Listen = 16, backend.DiscoveryDynamic, addressOf("n2")
				return c.tryOpen(sheaf.Config{State: state, Membership: c.roster.Membership(0)}, tallies())
			}
			_, err := second("n1")
			if advises(t, err, advice); id == "n1" {
				closeAll(t, first)
			}
			in, err := second(id)
			if err != nil {
				t.Fatal(err)
			}
			sealsOneMore(t, in, 2)
		})
	}
}

func TestAdviceForAProcessWithoutTheClustersSettings(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		member := c.newcomers("n1")[0]
		sealsOneMore(t, member, 1)
		p := producer(t, member, "p")
		state := backend.InProcess() // its start asks no cluster, and so stands for one that has got no answer
		state.VnodeCapacity = 16
		alone := c.s.open(sheaf.Config{State: state}, tallies())
		send(t, p, event{Key: "a", Add: 1})
		advises(t, problem(t, member, "be admitted by who coordinates"), "stop it or give it the cluster's settings")
		closeAll(t, alone)
		flush(t, p)
		sealsOneMore(t, c.newcomers("n2")[0], 3)
		healthy(t, member)
	})
}

func TestAdviceForALogThatEndsBelowItsCut(t *testing.T) {
	t.Parallel()
	for advice, follow := range map[string]func(*testing.T, *tallyInstance){
		"restore the log and restart": func(t *testing.T, in *tallyInstance) { attach(t, in, "s", new(fickle).holds(1, 2, 3, 4)) },
		"under a new name and Log":    func(t *testing.T, in *tallyInstance) { attach(t, in, "anew", remade{new(fickle).holds(1)}) },
	} {
		bubble(t, func(t *testing.T, s *store) {
			in := s.open(small(), tallies())
			attach(t, in, "s", new(fickle).holds(1, 2, 3))
			wantSealedTo(t, in, 3, 3)
			closeAll(t, in)
			in = s.open(small(), tallies())
			attach(t, in, "s", new(fickle).holds(1))
			advises(t, problem(t, in, "trust the log of source s"), advice)
			closeAll(t, in)
			in = s.open(small(), tallies())
			follow(t, in)
			eventually(t, "the new event counts", func() bool { return live(t, in)["a"] == 4 })
			sealsOneMore(t, in, 5)
			healthy(t, in)
		})
	}
}

type remade struct{ *fickle }

func (remade) Log() string { return "made anew" }

func TestAdviceForRefusedEvents(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		app, dead := tallies(), new(letters)
		in := s.open(small(), app)
		send(t, producer(t, in, "p"), event{Key: "a", Do: refuse})
		advises(t, in.Close(t.Context()), "see sheaf pending")
		app.DeadLetter = dead.take
		in = s.open(small(), app)
		send(t, producer(t, in, "p"), event{Key: "a", Do: refuse})
		if closeAll(t, in); len(dead.got()) != 1 {
			t.Errorf("got the dead letters %v, want one", dead.got())
		}
	})
	bubble(t, func(t *testing.T, s *store) {
		in, both := s.open(small(), transfers()), []event{{Key: "a b", Add: 1}}
		_, err := producer(t, in, "p").SendBatch(t.Context(), both)
		advises(t, err, "a resumable producer")
		_, err = in.Resumable(t.Context(), "p")
		advises(t, err, "a name of their own")
		r, err := in.Resumable(t.Context(), "r")
		if err != nil {
			t.Fatal(err)
		}
		if err := r.SendBatch(t.Context(), 1, both); err != nil {
			t.Fatal(err)
		}
		flush(t, r)
		wantTallies(t, "both keys", live(t, in), map[string]int64{"a": -1, "b": 1})
	})
}
