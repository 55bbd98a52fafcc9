//go:build slow

package presences_test

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

func TestValuesCrossMembersWithoutARecord(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		ann, bob := open(t, c.Member(0), "r", "ann"), open(t, c.Member(1), "r", "bob")
		eve := open(t, c.Member(1), "tenant/r", "eve")
		must(t, eve.Show("secret"))
		synctest.Sleep(10 * time.Second)
		before := c.Member(0).Status().Record

		for n := range 200 {
			must(t, ann.Show(fmt.Sprint("ann ", n)))
			must(t, bob.Show(fmt.Sprint("bob ", n)))
			synctest.Sleep(time.Millisecond)
		}
		synctest.Sleep(time.Second / 10)
		want := map[string]string{ann.ID(): "ann 199", bob.ID(): "bob 199"}
		ann.wantPeers(t, want)
		bob.wantPeers(t, want)
		eve.wantPeers(t, map[string]string{eve.ID(): "secret"})
		if now := c.Member(0).Status().Record; now != before {
			t.Errorf("the values have cost %d records", now-before)
		}

		// A newcomer gets them sooner than they are repeated.
		late := open(t, c.Member(2), "r", "late")
		synctest.Sleep(time.Second / 2)
		late.wantPeers(t, want)

		must(t, bob.Leave(t.Context()))
		synctest.Sleep(time.Second / 2)
		late.wantPeers(t, map[string]string{ann.ID(): "ann 199"})
		must(t, ann.Show(nil))
		synctest.Sleep(time.Second / 2)
		late.wantPeers(t, map[string]string{})
	})
}

func TestValueStaysThroughAResume(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		ann, bob := open(t, c.Member(0), "r", "ann"), open(t, c.Member(1), "r", "bob")
		must(t, ann.Show("before"))
		ann.drop()
		synctest.Sleep(5 * time.Second)
		ann = open(t, c.Member(2), "r", "ann")
		synctest.Sleep(time.Second)
		bob.wantPeers(t, map[string]string{ann.ID(): "before"})
		must(t, ann.Show("after"))
		synctest.Sleep(time.Second)
		bob.wantPeers(t, map[string]string{ann.ID(): "after"})
	})
}

// They are three times the credit of a peer.
func TestLargeValuesAllArrive(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		watcher, want := open(t, c.Member(1), "r", "watcher"), map[string]string{}
		var tabs []*entity.Presence
		for range 200 {
			p, err := entity.Join(t.Context(), c.Member(0), "r", "", lurker{})
			must(t, err)
			tabs = append(tabs, p)
		}
		for round := range 3 {
			for _, p := range tabs {
				want[p.ID()] = fmt.Sprint(round, strings.Repeat("x", 16_000))
				must(t, p.Show(want[p.ID()]))
			}
			synctest.Sleep(30 * time.Millisecond)
		}
		synctest.Sleep(time.Second)
		watcher.wantPeers(t, want)
	})
}

func TestSlowReaderGetsTheDifference(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		in := c.Member(0)
		ann, bob, eve := open(t, in, "r", "ann"), open(t, in, "r", "bob"), open(t, in, "r", "eve")
		show := func(x *tab, value string) {
			must(t, x.Show(value))
			synctest.Sleep(time.Second)
		}
		show(bob, "b0")
		show(eve, "e0")

		// While the reader is away, each step makes several versions.
		steps := []struct {
			want map[string]string
			then func()
		}{
			{map[string]string{bob.ID(): "b0", eve.ID(): "e0"}, func() { show(bob, "b1"); show(ann, "a1") }},
			{map[string]string{ann.ID(): "a1", bob.ID(): "b1", eve.ID(): "e0"}, func() {
				must(t, eve.Leave(t.Context()))
				synctest.Sleep(time.Second)
				show(bob, "b2")
			}},
			{map[string]string{ann.ID(): "a1", bob.ID(): "b2"}, ann.drop},
		}
		for got := range entity.Peers[string](ann.Presence) {
			if !maps.Equal(got, steps[0].want) {
				t.Errorf("got %v, want %v", got, steps[0].want)
			}
			steps[0].then()
			steps = steps[1:]
		}
		if len(steps) > 0 {
			t.Errorf("the loop has ended %d steps early", len(steps))
		}
	})
}
