//go:build slow

package main_test

import (
	"flag"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/demo/internal/cluster"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

var (
	firewallFlag = flag.Duration("firewall", 0, "time for TestNewcomerBehindAFirewallTakesNothing; it needs root")
	lossFlag     = flag.Duration("loss", 0, "time for TestLostPacketsCostFewMoves; it needs root")
)

// inLan returns a network, and a cluster without processes that has a member at each of its places.
func inLan(t *testing.T, places int, change func(*backend.Config)) (*lan, *members) {
	t.Helper()
	net, err := newLan(t, places)
	if err != nil {
		t.Fatal(err)
	}
	configs := net.configs()
	for i := range configs {
		change(&configs[i])
	}
	m := newMembers(t, configs, 3, inputOf(t, 3_000), "--epoch", "500ms", "--rate", "300", "--status", "1s")
	m.within = net.within
	return net, m
}

// I27 with real processes and gossip: the newcomer reaches only the store.
func TestNewcomerBehindAFirewallTakesNothing(t *testing.T) {
	if *firewallFlag == 0 {
		t.Skip("needs -firewall, as in .ci/long partitions")
	}
	t.Parallel()
	for name, quiet := range map[string]bool{"quiet": true, "busy": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const newcomer = 3
			net, m := inLan(t, newcomer+1, func(*backend.Config) {})
			for place := range newcomer {
				net.cut(place, newcomer)
				net.cut(newcomer, place)
				m.start(place)
			}
			before := m.must("three members", cluster.Shared(3))
			if quiet {
				m.countAll()
				before = m.Newest(t.Context())
			}

			outsider := m.start(newcomer)
			moves, after := m.countMoves(before, *firewallFlag)
			t.Logf("%d moves, %d records and %d epochs", moves, after.Seq-before.Seq, after.Epoch-before.Epoch)
			if moves > 0 || quiet != (after.Epoch == before.Epoch) {
				t.Errorf("got the members %v in term %d", after.Assignment.Members, after.Term)
			}

			for place := range newcomer {
				net.heal(place, newcomer)
				net.heal(newcomer, place)
			}
			m.must("four members", cluster.Shared(4))
			m.finish()
			if want := "has no link to n0 at " + net.address(0); !strings.Contains(outsider.end().notes, want) {
				t.Errorf("the newcomer has logged %q, want %q", outsider.end().notes, want)
			}
		})
	}
}

// TCP repeats a lost packet after 0.2 s, and then after 0.4 s more, which is past a quick suspicion.
func TestLostPacketsCostFewMoves(t *testing.T) {
	if *lossFlag == 0 {
		t.Skip("needs -loss, as in .ci/long partitions")
	}
	t.Parallel()
	const places = 3
	net, m := inLan(t, places, func(c *backend.Config) { c.Cluster.Standby, c.Cluster.QuickSuspicion = true, true })
	m.startAll()
	before := m.must("three members", cluster.Shared(places))
	var counters []func() int
	for from := range places {
		for to := range places {
			if from != to {
				counters = append(counters, net.lose(from, to, 0.02))
			}
		}
	}

	moves, after := m.countMoves(before, *lossFlag)
	dropped := 0
	for _, count := range counters {
		dropped += count()
	}
	t.Logf("%d moves in %d epochs, with %d packets lost", moves, after.Epoch-before.Epoch, dropped)
	if moves > 3 || dropped == 0 || after.Epoch == before.Epoch {
		t.Error("want at most three moves, while packets are lost and epochs are sealed")
	}
	m.finish()
}

// countMoves watches the ledger for some time, and counts the changes of the term and of the members.
func (m *members) countMoves(rec *ledger.Record, lasts time.Duration) (moves int, last *ledger.Record) {
	for until := time.Now().Add(lasts); time.Now().Before(until); <-time.After(50 * time.Millisecond) {
		before := rec
		rec = m.Newest(m.t.Context())
		if rec.Term != before.Term || !slices.Equal(rec.Assignment.Since, before.Assignment.Since) {
			moves++
		}
	}
	return moves, rec
}
