package work

import (
	"cmp"
	"time"
)

// Place is where an item lies. The numbers are stored.
type Place uint8

// The places whose items are due at a time.
const (
	Timers    Place = iota + 1 // delayed commands
	Schedules                  // commands that recur
	Ready                      // the first command, refusal or outcome of each line; with a fault, due for its next try
	Queue                      // commands and refusals that wait until the entity is free
	Holder                     // the command that waits for its steps
	Woken                      // waiters that are due; the entity is busy until they have run
	Stalled                    // waiters with a fault, due for their next try; nothing waits for them
	Review                     // has no item, but is due for all that rest
)

// The places whose items have only an order.
const (
	Resting   Place = iota + Review + 1 // commands that wait for a state, by their tickets
	Calls                               // calls whose outcomes go to their methods Done
	Steps                               // those of the holder, in the order of their starts
	Behind                              // the rest of each line
	Presences                           // connections, in the order of their joins

	lastPlace = Presences
)

func (p Place) String() string {
	names := [...]string{
		"nowhere", "timers", "schedules", "ready", "queue", "holder", "woken", "stalled", "review",
		"resting", "calls", "steps", "behind", "presences",
	}
	return names[p]
}

// IsTimed reports whether its items are due at a time.
func (p Place) IsTimed() bool { return Timers <= p && p <= Review }

// Due orders the items of all timed places together, and those of any other place among themselves.
type Due struct {
	At int64 // 0 in a place without times

	// Order counts up for "behind all of its time", and down for "before them". It is never 0 in a place.
	Order int64
}

func (d Due) compare(other Due) int {
	if d.At != other.At {
		return cmp.Compare(d.At, other.At)
	}
	return cmp.Compare(d.Order, other.Order)
}

func (d Due) isBefore(other Due) bool { return d.compare(other) < 0 }

// Ref names an item until that item is moved. Other moves do not affect it. The zero Ref names none.
type Ref struct {
	Place Place
	Due
}

// Exists reports whether it names an item, or the review.
func (r Ref) Exists() bool { return r.Place != 0 }

// earlier returns the one of two that is due first.
func earlier(a, b Ref) Ref {
	if !a.Exists() || b.Exists() && b.isBefore(a.Due) {
		return b
	}
	return a
}

const (
	// AtOnce comes before all real times.
	AtOnce = 1

	// EarliestDate is the first real time.
	EarliestDate = AtOnce + 1

	// Never is the wake-up of an entity in which nothing has a time, in the year 9999. The coordinator decides
	// when a call is tried, and finds it by that wake-up.
	Never = 253402214400000
)

// Moment has the times of a turn that decide where something queues.
type Moment struct {
	Now     int64     // by the machine's clock
	App     time.Time // up to which timers have run; zero until the time has begun
	Follows bool      // the app's time waits for its sources
}

// Soonest returns when something is due that is to run as soon as the entity is free, at a time of the app.
func Soonest(app time.Time) int64 {
	if app.IsZero() {
		return AtOnce
	}
	return app.UnixMilli()
}
