package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/vnode"
)

// I7: the time until a silent member counts as unreachable.
func TestSilenceCounts(t *testing.T) {
	const ms = time.Millisecond
	a, b := vnode.Member{Instance: "a", Incarnation: uuid.UUID{1}}, vnode.Member{Instance: "b", Incarnation: uuid.UUID{2}}
	silent := func(s observation) func(time.Duration) observation {
		return func(now time.Duration) observation { s.quiet = now; return s }
	}
	later := func(m vnode.Member) func(time.Duration) observation {
		return func(now time.Duration) observation { return observation{member: m, quiet: max(0, now-400*ms)} }
	}
	talks := func(m vnode.Member) func(time.Duration) observation {
		return func(time.Duration) observation { return observation{member: m, listed: true} }
	}
	forgotten := func(now time.Duration) observation { return observation{member: a, quiet: now, listed: now < 700*ms} }
	for name, c := range map[string]struct {
		isMember bool
		every    time.Duration // time between two checks
		sights   []func(time.Duration) observation
		missed   []vnode.Member  // expected members, in this order
		after    []time.Duration // expected time of each
	}{
		"one of two":     {true, 100 * ms, []func(time.Duration) observation{silent(observation{member: a}), talks(b)}, []vnode.Member{a}, []time.Duration{2600 * ms}},
		"forgotten":      {true, 100 * ms, []func(time.Duration) observation{forgotten, talks(b)}, []vnode.Member{a}, []time.Duration{1600 * ms}},
		"refuses":        {true, 100 * ms, []func(time.Duration) observation{silent(observation{member: a, ended: true}), talks(b)}, []vnode.Member{a}, []time.Duration{100 * ms}},
		"seldom awake":   {true, time.Second, []func(time.Duration) observation{silent(observation{member: a}), talks(b)}, []vnode.Member{a}, []time.Duration{13 * time.Second}},
		"newcomer, all":  {false, 100 * ms, []func(time.Duration) observation{silent(observation{member: a}), silent(observation{member: b})}, []vnode.Member{a, b}, []time.Duration{2600 * ms, 2600 * ms}},
		"outnumbered":    {true, 100 * ms, []func(time.Duration) observation{silent(observation{member: a}), silent(observation{member: b})}, []vnode.Member{a, b}, []time.Duration{4100 * ms, 4100 * ms}},
		"one by one":     {true, 100 * ms, []func(time.Duration) observation{silent(observation{member: a}), later(b)}, []vnode.Member{a, b}, []time.Duration{4100 * ms, 4500 * ms}},
		"half":           {true, 100 * ms, []func(time.Duration) observation{silent(observation{member: a})}, []vnode.Member{a}, []time.Duration{2600 * ms}},
		"one left, dead": {true, 100 * ms, []func(time.Duration) observation{silent(observation{member: a, ended: true}), silent(observation{member: b})}, []vnode.Member{a, b}, []time.Duration{100 * ms, 2600 * ms}},
	} {
		t.Run(name, func(t *testing.T) {
			var h failureDetector
			var missed []vnode.Member
			var after []time.Duration
			for n := range 60 {
				now := time.Duration(n+1) * c.every
				var sights []observation
				for _, s := range c.sights {
					sights = append(sights, s(now))
				}
				for _, m := range h.unreachable(now, c.isMember, sights) {
					if !slices.Contains(missed, m) {
						missed, after = append(missed, m), append(after, now)
					}
				}
			}
			if !slices.Equal(missed, c.missed) || !slices.Equal(after, c.after) {
				t.Errorf("missed %v after %v, want %v after %v", missed, after, c.missed, c.after)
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
