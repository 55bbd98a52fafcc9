package state

import (
	"fmt"
	"runtime"
	"slices"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/cluster"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/vnode"
)

// A standby only saves time, so it must never be what runs a member out of memory. This file keeps it
// below GOMEMLIMIT. Nobody knows how much memory a state will take, so it does not estimate: it loads
// or drops a part, and looks at the heap again. Without a limit, everything fits.

// The shares of GOMEMLIMIT that the live heap may have. They are further apart than one part of a
// standby is large, so that no copy is loaded only to be dropped.
const (
	loadBelow = 0.70
	dropFrom  = 0.85
)

// standbyParts is the number of parts in which a standby is loaded under a limit.
const standbyParts = 8

const fitStandby = "fit the standby into memory"

// loadsAtOnce returns how many copies are loaded between two looks at the heap.
func loadsAtOnce(list *cluster.Inheritance) int {
	if _, limited := local.Memory(); limited {
		return max(1, len(list.Vnodes)/standbyParts)
	}
	return len(list.Vnodes)
}

// heapReaches reports whether the last collection has found some share of GOMEMLIMIT alive.
func heapReaches(share float64) bool {
	live, limited := local.Memory()
	return limited && float64(live.Bytes) >= share*float64(live.Limit)
}

// roomToLoad reports whether further copies may be loaded.
func roomToLoad() bool {
	live, limited := local.Memory()
	if !limited || heapReaches(loadBelow) {
		return !limited
	}

	// The copies that were loaded since the last collection are not in its figure. If it matters
	// whether the new objects are garbage, only another collection can tell.
	if float64(local.HeapObjects()) >= loadBelow*float64(live.Limit) {
		runtime.GC()
	}
	return !heapReaches(loadBelow)
}

// makeRoom comes before the load of the urgent vnodes, and reports whether those fit. If they do not,
// a restore reads them once their owner is really lost.
func (s *Restorer) makeRoom(list *cluster.Inheritance) bool {
	s.dropForMemory(list)
	return roomToLoad()
}

// dropForMemory drops copies until the heap has room, or none is left. The urgent ones stay longest.
func (s *Restorer) dropForMemory(list *cluster.Inheritance) {
	for heapReaches(dropFrom) {
		held, _ := s.loads.split(list.Vnodes)
		_, coming := s.plans.Coming()
		owns := s.newest.Load().Owns
		spare := slices.DeleteFunc(held, func(v vnode.ID) bool { return owns(v) || slices.Contains(coming, v) })
		calm := slices.DeleteFunc(slices.Clone(spare), func(v vnode.ID) bool { return slices.Contains(list.Urgent, v) })
		if len(calm) > 0 {
			spare = calm
		}
		if s.loads.drop(spare[len(spare)/2:]) == 0 {
			return
		}
		runtime.GC() // the next look must show what that has freed
		s.reportRoom(list)
	}
}

// reportRoom says in the status that the standby is not complete for lack of memory.
func (s *Restorer) reportRoom(list *cluster.Inheritance) {
	held, _ := s.loads.split(list.Vnodes)
	live, _ := local.Memory()
	s.process.Problems().Failed(api.ProblemMemory, fitStandby, fmt.Errorf(
		"the standby has only %d of %d vnodes, since the live heap is %d of the %d MiB of GOMEMLIMIT: "+
			"a failover reads the others from the store; raise the limit, or add members",
		len(held), len(list.Vnodes), live.Bytes>>20, live.Limit>>20))
}

// split returns those of some vnodes that are loaded, and the others.
func (l *prefetched) split(vnodes []vnode.ID) (held, lacking []vnode.ID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range vnodes {
		if l.slices[v] != nil {
			held = append(held, v)
		} else {
			lacking = append(lacking, v)
		}
	}
	return held, lacking
}

// drop forgets the slices of some vnodes, and returns how many. It does not wait for a running update,
// which may be the very load that needs the room.
func (l *prefetched) drop(vnodes []vnode.ID) (dropped int) {
	l.mu.Lock()
	defer l.mu.Unlock()

	// An update reads only what its slices lack, so they must stay. It is stored before it takes the
	// lock to see what they have.
	running := l.running.Load()
	for _, v := range vnodes {
		if l.slices[v] != nil && (running == nil || !slices.Contains(running.vnodes, v)) {
			delete(l.slices, v)
			dropped++
		}
	}
	return dropped
}
