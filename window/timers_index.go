package window

import (
	"runtime"
	"slices"
	"sync"
	"weak"
)

// Timers is stored as a list in the order of times, and has no room for an index of its names. So the index of a long list lies beside it, is
// built when it is first needed, and goes with the list's memory.

// indexFrom is the length from which an index is faster than a search of the list.
const indexFrom = 64

var indexes sync.Map //nolint:gochecknoglobals // a cache: from homeOf a list to its *index

// index has the times of timers by name. A nil index stands for a search of the list.
type index struct {
	times    map[string]int64
	home     weak.Pointer[Timer]
	len, cap int // of the list; if these differ, something else has changed it
}

// homeOf identifies the memory of a list by its end, which stays when the first timers are dropped.
func homeOf(ts Timers) *Timer { return &ts[:cap(ts)][cap(ts)-1] }

// knownIndex returns the index of a list, if it has one.
func knownIndex(ts Timers) *index {
	if len(ts) < indexFrom {
		return nil
	}
	found, _ := indexes.Load(weak.Make(homeOf(ts)))
	if x, _ := found.(*index); x != nil && x.len == len(ts) && x.cap == cap(ts) {
		return x
	}
	return nil
}

// indexFor returns the index of a list, if it is long enough for one.
func indexFor(ts Timers) *index {
	x := knownIndex(ts)
	if x != nil || len(ts) < indexFrom {
		return x
	}
	x = &index{times: make(map[string]int64, len(ts))}
	for _, timer := range ts {
		x.times[timer.Name] = timer.At
	}
	x.follow(ts)
	return x
}

// follow records where the list is now. A short one loses its index, which would miss its next changes.
func (x *index) follow(ts Timers) {
	var home weak.Pointer[Timer]
	if x.len, x.cap = len(ts), cap(ts); len(ts) >= indexFrom {
		home = weak.Make(homeOf(ts))
	}
	if home == x.home {
		return
	}
	indexes.Delete(x.home)
	if x.home = home; len(ts) >= indexFrom {
		indexes.Store(home, x)
		runtime.AddCleanup(homeOf(ts), func(home weak.Pointer[Timer]) { indexes.Delete(home) }, home)
	}
}

// find returns the place of a timer in the list; -1 if it is not set.
func (x *index) find(ts Timers, name string) int {
	if x != nil {
		at, set := x.times[name]
		if !set {
			return -1
		}
		if i, there := slices.BinarySearchFunc(ts, Timer{name, at}, compareTimers); there {
			return i
		}
	}
	return slices.IndexFunc(ts, func(timer Timer) bool { return timer.Name == name })
}

func (x *index) added(ts Timers, timer Timer) {
	if x != nil {
		x.times[timer.Name] = timer.At
		x.follow(ts)
	}
}

func (x *index) removed(ts Timers, name string) {
	if x != nil {
		delete(x.times, name)
		x.follow(ts)
	}
}
