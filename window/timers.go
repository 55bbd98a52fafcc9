package window

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/partition/step"
)

// Timers gives a key several timers, by name. Make it a field of the state, and call [Timers.Due] in
// the app's Wake. The zero Timers has none. Change it only with its methods. It never deletes a key.
//
// With event time, an event may be applied before a timer of an earlier time. [InOrder] prevents that.
type Timers []Timer

// Timer is one of them. Its time is in milliseconds since 1970.
type Timer struct {
	Name string `cbor:"n"`
	At   int64  `cbor:"t"`
}

func compareTimers(a, b Timer) int {
	if a.At != b.At {
		return cmp.Compare(a.At, b.At)
	}
	return cmp.Compare(a.Name, b.Name)
}

// Set sets a timer, replacing an earlier one of that name. The zero time cancels it.
func (ts *Timers) Set(t *sheaf.Turn, name string, at time.Time) {
	x := indexFor(*ts)
	if i := x.find(*ts, name); i >= 0 {
		ts.remove(x, i)
	}
	if !at.IsZero() {
		timer := Timer{name, millisOf(at)}
		i, _ := slices.BinarySearchFunc(*ts, timer, compareTimers)
		*ts = slices.Insert(*ts, i, timer)
		x.added(*ts, timer)
	}
	ts.next(t)
}

// Cancel removes a timer, if it is set.
func (ts *Timers) Cancel(t *sheaf.Turn, name string) { ts.Set(t, name, time.Time{}) }

// At returns the time of a timer; zero if it is not set.
func (ts *Timers) At(name string) time.Time {
	if i := indexFor(*ts).find(*ts, name); i >= 0 {
		return timeOf((*ts)[i].At)
	}
	return time.Time{}
}

// Due removes the timers whose time has come, one by one and the earliest first, and yields their names. It leaves out
// timers that the body of the loop cancels or sets. In a timer after the end of all sources, all timers are due. If the
// body deletes the key, the timers of later times go with it, as they do when each has its own timer.
//
// If the body returns an error, that timer is undone and rejected. The timers before it take effect, and those after it
// still run.
//
// If the timer function fails before it reaches Due, the key's timers wait until the next call of
// Set, Cancel or Due. After the end of all sources, Turn.Now stays at the time of the first timer
// for the whole loop. A timer that the loop sets then fires after all remaining timers, even if its
// time is earlier. With event time, do not range over Due in a plain Update.
func (ts *Timers) Due(t *sheaf.Turn) iter.Seq[string] {
	return func(yield func(string) bool) {
		host, until := step.Of(t), due(t, 0)
		n := sort.Search(len(*ts), func(i int) bool { return (*ts)[i].At > until })
		if ts.next(t); t.Origin() == "" {
			host.Keep()
		}
		deleted := t.Deleted()
		for _, timer := range slices.Clone((*ts)[:n]) {
			if timer.At > until {
				return
			}
			i, set := slices.BinarySearchFunc(*ts, timer, compareTimers)
			if !set {
				continue
			}
			ts.remove(knownIndex(*ts), i)
			ts.next(t)
			if host.Keep(); !host.Begin(step.ID{Kind: step.Timer, Name: timer.Name, At: timer.At}) {
				continue
			}
			if !yield(timer.Name) {
				return
			}
			host.End()
			if host.Keep(); t.Deleted() && !deleted {
				until = timer.At
			}
		}
	}
}

// remove moves the timers on the shorter side: most that are removed are among the first or the last.
func (ts *Timers) remove(x *index, i int) {
	all, name := *ts, (*ts)[i].Name
	if i < len(all)/2 {
		copy(all[1:], all[:i])
		*ts = dropFirst(all, 1)
	} else {
		*ts = slices.Delete(all, i, i+1)
	}
	x.removed(*ts, name)
}

func (ts *Timers) next(t *sheaf.Turn) {
	if len(*ts) == 0 {
		wakeAt(t, ts, time.Time{})
	} else {
		wakeAt(t, ts, timeOf((*ts)[0].At))
	}
}
