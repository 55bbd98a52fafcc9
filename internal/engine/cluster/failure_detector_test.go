package cluster

import (
	"maps"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/vnode"
)

// sight says what an instance knows of one member at any time.
type sight func(now time.Duration) observation

// I7: the time until a silent member counts as unreachable.
func TestSilenceCounts(t *testing.T) {
	const ms = time.Millisecond
	a := vnode.Member{Instance: "a", Incarnation: uuid.UUID{1}}
	b := vnode.Member{Instance: "b", Incarnation: uuid.UUID{2}}
	silent := func(m vnode.Member) sight {
		return func(now time.Duration) observation { return observation{member: m, quiet: now} }
	}
	later := func(now time.Duration) observation { return observation{member: b, quiet: max(0, now-400*ms)} }
	talks := func(time.Duration) observation { return observation{member: b, listed: true} }
	refuses := func(now time.Duration) observation { return observation{member: a, quiet: now, ended: true} }
	forgotten := func(now time.Duration) observation {
		return observation{member: a, quiet: now, listed: now < 700*ms}
	}

	type missedAt map[string]time.Duration // by the member's id
	for name, c := range map[string]struct {
		isMember bool
		every    time.Duration // time between two checks
		sights   []sight
		want     missedAt
	}{
		"one of two":     {true, 100 * ms, []sight{silent(a), talks}, missedAt{"a": 2600 * ms}},
		"forgotten":      {true, 100 * ms, []sight{forgotten, talks}, missedAt{"a": 1600 * ms}},
		"refuses":        {true, 100 * ms, []sight{refuses, talks}, missedAt{"a": 100 * ms}},
		"seldom awake":   {true, time.Second, []sight{silent(a), talks}, missedAt{"a": 13 * time.Second}},
		"newcomer, all":  {false, 100 * ms, []sight{silent(a), silent(b)}, missedAt{"a": 2600 * ms, "b": 2600 * ms}},
		"outnumbered":    {true, 100 * ms, []sight{silent(a), silent(b)}, missedAt{"a": 4100 * ms, "b": 4100 * ms}},
		"one by one":     {true, 100 * ms, []sight{silent(a), later}, missedAt{"a": 4100 * ms, "b": 4500 * ms}},
		"half":           {true, 100 * ms, []sight{silent(a)}, missedAt{"a": 2600 * ms}},
		"one left, dead": {true, 100 * ms, []sight{refuses, silent(b)}, missedAt{"a": 100 * ms, "b": 2600 * ms}},
	} {
		t.Run(name, func(t *testing.T) {
			var h failureDetector
			got := missedAt{}
			for n := range 60 {
				now := time.Duration(n+1) * c.every
				var sights []observation
				for _, s := range c.sights {
					sights = append(sights, s(now))
				}
				for _, m := range h.unreachable(now, c.isMember, sights) {
					if _, known := got[m.Instance]; !known {
						got[m.Instance] = now
					}
				}
			}
			if !maps.Equal(got, c.want) {
				t.Errorf("missed %v, want %v", got, c.want)
			}
		})
	}
}

// I8: the detector forgets incarnations that are no longer members.
func TestHearingForgets(t *testing.T) {
	var h failureDetector
	for n := range 1000 {
		h.unreachable(time.Duration(n)*time.Second, false, []observation{{member: vnode.Member{Instance: "a", Incarnation: uuid.UUID{byte(n), byte(n / 256)}}, listed: true}})
	}
	if len(h.members) > 1 {
		t.Errorf("remembers %d members of one", len(h.members))
	}
}
