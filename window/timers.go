package window

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
)

// Timers gives a key several wake-ups, by name. Make it a field of the state, and call [Timers.Due] in the app's Wake. The zero Timers has none.
type Timers []Timer

// Timer is one of them. Its time is in milliseconds since 1970.
type Timer struct {
	Name string `cbor:"n"`
	At   int64  `cbor:"t"`
}

// Set sets a timer, replacing an earlier one of that name. The zero time cancels it.
func (ts *Timers) Set(t *sheaf.Turn, name string, at time.Time) {
	*ts = slices.DeleteFunc(*ts, func(x Timer) bool { return x.Name == name })
	if !at.IsZero() {
		timer := Timer{name, at.Add(time.Millisecond - 1).UnixMilli()}
		i, _ := slices.BinarySearchFunc(*ts, timer, func(a, b Timer) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Name, b.Name)) })
		*ts = slices.Insert(*ts, i, timer)
	}
	ts.next(t)
}

// Cancel removes a timer, if it is set.
func (ts *Timers) Cancel(t *sheaf.Turn, name string) { ts.Set(t, name, time.Time{}) }

// At returns the time of a timer; zero if it is not set.
func (ts *Timers) At(name string) time.Time {
	if i := slices.IndexFunc(*ts, func(x Timer) bool { return x.Name == name }); i >= 0 {
		return timeOf((*ts)[i].At)
	}
	return time.Time{}
}

// Due removes the timers whose time has come, one by one and the earliest first, and yields their names. It leaves out timers that the body of the
// loop cancels or sets. In a wake-up after the end of all sources, all timers are due.
//
// With event time, an event may be applied before a wake-up of an earlier time. So range over Due at the beginning of an update too, once that is
// sure to return no error.
func (ts *Timers) Due(t *sheaf.Turn) iter.Seq[string] {
	return func(yield func(string) bool) {
		until := due(t, 0)
		if ts.next(t); len(*ts) == 0 || (*ts)[0].At > until {
			return
		}
		for _, timer := range slices.Clone(*ts) {
			if timer.At > until {
				break
			}
			if slices.Contains(*ts, timer) {
				if ts.Cancel(t, timer.Name); !yield(timer.Name) {
					return
				}
			}
		}
	}
}

func (ts *Timers) next(t *sheaf.Turn) {
	if len(*ts) == 0 {
		t.WakeAt(time.Time{})
	} else {
		t.WakeAt(timeOf((*ts)[0].At))
	}
}
