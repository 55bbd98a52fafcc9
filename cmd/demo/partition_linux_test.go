//go:build slow

package main_test

import (
	"flag"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/demo/internal/cluster"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

var partitionFlag = flag.Duration("partition", 0, "time for which TestPartitionedClusterSealsOn cuts a cluster in each way; it needs root")

// cutLink is a direction in which no packet arrives, from one rank to another. Rank 0 is the coordinator at the time of the
// cut; the other members follow in the order of their places.
type cutLink struct{ from, to int }

func bothWays(a, b int) []cutLink { return []cutLink{{a, b}, {b, a}} }

// I1, I4, I5, I6, I7 with real processes: the network is cut while all members reach the store. The members that still reach
// each other go on sealing, and the two sides do not replace each other's coordinator for ever. After the repair the cluster
// becomes whole again without help.
func TestPartitionedClusterSealsOn(t *testing.T) {
	lasts := *partitionFlag
	if lasts == 0 {
		t.Skip("needs -partition, as in .ci/long partitions")
	}
	input := inputOf(t, 30_000)
	for name, links := range map[string][]cutLink{
		"coordinator and member":     bothWays(0, 2),
		"coordinator to member":      {{0, 1}},
		"member to coordinator":      {{1, 0}},
		"two members":                bothWays(1, 2),
		"member to member":           {{1, 2}},
		"member to member, reversed": {{2, 1}},
		"coordinator and both":       slices.Concat(bothWays(0, 1), bothWays(0, 2)),
		"member and both":            slices.Concat(bothWays(1, 0), bothWays(1, 2)),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const places = 3
			net, err := newLan(t, places)
			if err != nil {
				t.Fatal(err)
			}
			m := newMembers(t, net.configs(), 8, input, "--epoch", "200ms")
			m.within = net.within
			m.startAll("--rate", "900", "--since", time.Now().Format(time.RFC3339))
			m.partition(net, links, lasts)
			m.restart()
			m.finish()
		})
	}
}

// configs returns those of an elastic cluster with a member at each place.
func (l *lan) configs() []backend.Config {
	configs := elastic(l.t, fileURL(l.t), len(l.at))
	var gossip []string
	for i := range configs {
		gossip = append(gossip, l.address(i)+":7946")
	}
	for i := range configs {
		c := &configs[i].Cluster
		c.Insecure, c.Listen, c.Gossip.Listen = true, l.address(i)+":7070", gossip[i]
		configs[i].SeedPeers = gossip
	}
	return configs
}

const (
	sealWithin  = 5 * time.Second // longest allowed time between two seals
	termChanges = 2               // most new terms from a cut until the repaired cluster is stable
)

// partition cuts links for some time, and checks the cluster during the cut and after it.
func (m *members) partition(net *lan, links []cutLink, lasts time.Duration) {
	m.t.Helper()
	before := m.must("three members", func(rec *ledger.Record) bool { return cluster.Shared(3)(rec) && rec.Epoch > 2 })
	ranks := []int{m.place(before.Coordinator)}
	for i := range m.at {
		if i != ranks[0] {
			ranks = append(ranks, i)
		}
	}
	for _, l := range links {
		net.cut(ranks[l.from], ranks[l.to])
	}
	began := time.Now()
	first, longest, _ := m.sealing(began, lasts)
	cut := m.must("one member to be left out", func(rec *ledger.Record) bool { return len(rec.Assignment.Members) == 2 })
	for _, l := range links {
		net.heal(ranks[l.from], ranks[l.to])
	}
	healed := time.Now()
	whole := m.must("three members again", func(rec *ledger.Record) bool {
		return cluster.Shared(3)(rec) && rec.Epoch > cut.Epoch
	})
	again := time.Since(healed)
	_, later, after := m.sealing(time.Now(), 3*time.Second)
	if !cluster.Shared(3)(after) {
		m.t.Errorf("members %v after they were three: got %v", 3*time.Second, after.Assignment.Members)
	}
	ledger, _ := openLedger(m.t, m.Configs[0].URL)
	terms := map[uint64]bool{} // after the one before the cut
	for rec, err := range ledger.Records(m.t.Context(), after) {
		if err != nil || rec.Term <= before.Term { // an error: older records are collected
			break
		}
		terms[rec.Term] = true
	}
	changes := len(terms)
	m.t.Logf("%d epochs sealed in %.0f s, the first after %.2f s, at most %.2f s (then %.2f s) from one to the next; coordinator %s, then %s, then %s; %d changes of term; members again %.1f s after it was healed, version %d to %d to %d",
		cut.Epoch-before.Epoch, lasts.Seconds(), first.Seconds(), longest.Seconds(), later.Seconds(), before.Coordinator.Instance, cut.Coordinator.Instance,
		after.Coordinator.Instance, changes, again.Seconds(), before.Assignment.Version, cut.Assignment.Version, whole.Assignment.Version)
	if changes > termChanges {
		m.t.Errorf("changes of term: got %d, want at most %d", changes, termChanges)
	}
}

// sealing watches the cluster seal epochs for some time. It returns the time until the first seal, the longest time between two
// seals, and the newest record.
func (m *members) sealing(began time.Time, lasts time.Duration) (first, longest time.Duration, rec *ledger.Record) {
	m.t.Helper()
	rec = m.Newest(m.t.Context())
	for last := began; time.Since(began) < lasts; last = time.Now() {
		sealed := rec.Epoch
		rec = m.must("the next epoch", func(rec *ledger.Record) bool { return rec.Epoch > sealed })
		took := time.Since(last)
		if first == 0 {
			first = took
		}
		if longest = max(longest, took); took > sealWithin {
			m.t.Errorf("epoch %d of term %d: sealed %v after the one before, %v after the cut", rec.Epoch, rec.Term, took, time.Since(began))
		}
	}
	return first, longest, rec
}
