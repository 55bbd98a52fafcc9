package protocol

import (
	"cmp"
	"maps"
	"slices"

	"github.com/sheaf-go/sheaf/vnode"
)

// An epoch needs every member, so only instances that all reach each other can serve together. They
// are a group. This file finds the group of this instance, by what the others say in their signs of
// life. A wrong count costs a term, and never a wrong state (I7).

// Peer is an instance that this one hears, and that could own vnodes.
type Peer struct {
	Member vnode.Member
	Hears  []string // ids of the instances that it hears; nil if it misses none, or does not say
}

func (p Peer) hears(instance string) bool {
	return p.Hears == nil || slices.Contains(p.Hears, instance)
}

// RecordPeers sets the peers of this instance. It is no method, since those of [FollowerRules] are
// public.
func (f *FollowerRules) RecordPeers(peers []Peer) { f.peers = peers }

// group returns this instance and the peers that could serve with it, ordered by id. It leaves out
// the same ones as a coordinator would. Only peers with this version of the app count, since no
// others would own vnodes.
func (f *FollowerRules) group() []vnode.Member {
	peers := slices.DeleteFunc(slices.Clone(f.peers), func(p Peer) bool {
		return !p.hears(f.self.Instance) || p.Member.AppVersion != f.self.AppVersion
	})

	group := []vnode.Member{f.self}
	cut := cutLinks{}
	for _, p := range peers {
		group = append(group, p.Member)
		for _, other := range peers {
			if other.Member != p.Member && !p.hears(other.Member.Instance) {
				cut.add(p.Member, other.Member)
			}
		}
	}
	for len(cut) > 0 {
		worst := cut.worst()
		cut.remove(worst)
		group = slices.DeleteFunc(group, func(m vnode.Member) bool { return m == worst })
	}
	slices.SortStableFunc(group, ByInstance)
	return group
}

// outnumbersCoordinator reports whether more members are in this one's group than may still be with
// the coordinator.
func (f *FollowerRules) outnumbersCoordinator() bool {
	members := f.rec.Assignment.Members
	withCoordinator := len(members) - 1 // all but this one, unless they say otherwise
	for _, p := range f.peers {
		hasLostIt := p.Member != f.rec.Coordinator && !p.hears(f.rec.Coordinator.Instance)
		if hasLostIt && slices.Contains(members, p.Member) {
			withCoordinator--
		}
	}
	withThis := slices.DeleteFunc(f.group(), func(m vnode.Member) bool { return !slices.Contains(members, m) })
	return len(withThis) > withCoordinator
}

// reachesMember reports whether a peer is a member.
func (f *FollowerRules) reachesMember() bool {
	return slices.ContainsFunc(f.peers, func(p Peer) bool {
		return slices.Contains(f.rec.Assignment.Members, p.Member)
	})
}

// cutLinks holds the pairs of instances without a connection, in both orders. The value is true if
// the first one has reported the cut.
type cutLinks map[[2]vnode.Member]bool

// add records that an instance misses another.
func (cut cutLinks) add(reporter, missed vnode.Member) {
	cut[[2]vnode.Member{reporter, missed}] = true
	if back := [2]vnode.Member{missed, reporter}; !cut[back] {
		cut[back] = false
	}
}

// remove drops the links of an instance that is left out.
func (cut cutLinks) remove(m vnode.Member) {
	maps.DeleteFunc(cut, func(link [2]vnode.Member, _ bool) bool { return link[0] == m || link[1] == m })
}

// worst returns the instance that is cut off from the most others. Among equals it is the one that
// most others report, since that one may have crashed, and then the one with the highest id.
func (cut cutLinks) worst() vnode.Member {
	links, reports := map[vnode.Member]int{}, map[vnode.Member]int{}
	for link, reported := range cut {
		links[link[0]]++
		if reported {
			reports[link[1]]++
		}
	}
	return slices.MaxFunc(slices.Collect(maps.Keys(links)), func(a, b vnode.Member) int {
		return cmp.Or(cmp.Compare(links[a], links[b]), cmp.Compare(reports[a], reports[b]), ByInstance(a, b))
	})
}
