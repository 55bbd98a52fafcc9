//go:build slow

package systemtest_test

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// The ledger stands still until one side of a split leaves the other out, so both sides would try.
// The smaller one waits longer. Otherwise a member with a broken link could end up with all vnodes.
func TestLargerSideOfASplitContinues(t *testing.T) {
	t.Parallel()
	splits := map[string]struct{ larger, smaller []string }{ // n0 coordinates
		"a member":                     {[]string{"n0", "n2"}, []string{"n1"}},
		"the coordinator":              {[]string{"n1", "n2"}, []string{"n0"}},
		"two members":                  {[]string{"n0", "n3", "n4"}, []string{"n1", "n2"}},
		"the coordinator and a member": {[]string{"n2", "n3", "n4"}, []string{"n0", "n1"}},
	}
	for name, split := range splits {
		// Which side notices the silence first depends on the moment of the cut.
		for wait := time.Duration(0); wait < 500*time.Millisecond; wait += 125 * time.Millisecond {
			t.Run(fmt.Sprint(name, " after ", wait), func(t *testing.T) {
				t.Parallel()
				virtually(t, func(t *testing.T, c *virtualCluster) {
					members := c.busyMembers(slices.Concat(split.larger, split.smaller))
					quiet(wait)
					c.split(split.larger, split.smaller)
					quiet(10 * time.Second)
					wantCommitsBy(t, members[split.larger[0]], split.larger)
				})
			})
		}
	}
}

// busyMembers opens an elastic cluster whose members all have events for the next 20 s.
func (c *virtualCluster) busyMembers(ids []string) map[string]*tallyInstance {
	c.t.Helper()
	c.epoch = 300 * time.Millisecond
	c.net.Disturb(5*time.Millisecond, 0)

	members := map[string]*tallyInstance{}
	for _, id := range slices.Sorted(slices.Values(ids)) {
		members[id] = c.newcomers(id)[0]
		log := &script{log: id, events: repeated(100), chunk: 1, every: 200 * time.Millisecond, live: true}
		attach(c.t, members[id], id, log)
	}
	quiet(2 * time.Second)
	return members
}

// split cuts every link between two groups of members. All still reach the store.
func (c *virtualCluster) split(side, other []string) {
	for _, a := range side {
		for _, b := range other {
			c.net.Cut(a, b)
		}
	}
}

// wantCommitsBy checks who the members are, and that they commit.
func wantCommitsBy(t *testing.T, in *tallyInstance, want []string) {
	t.Helper()
	before := in.Status()
	var got []string
	for _, m := range before.Members {
		got = append(got, m.Instance)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("got the members %v, want %v", got, want)
	}

	quiet(2 * time.Second)
	if in.Status().Epoch == before.Epoch {
		t.Errorf("no epoch has followed epoch %d", before.Epoch)
	}
}
