package vnode

import (
	"maps"
	"math"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/slew"
)

// Millis is a time in milliseconds since the beginning of 1970, UTC. 0 stands for none.
type Millis int64

// Never is later than every wake-up.
const Never Millis = math.MaxInt64

// MillisOf returns the first Millis that is not before t; 0 for the zero time.
func MillisOf(t time.Time) Millis {
	if t.IsZero() {
		return 0
	}
	m := boundedMillis(t)
	if t.Nanosecond()%int(time.Millisecond) != 0 {
		m++
	}
	return notZero(m)
}

// EventMillis returns the time of an event in milliseconds, but never 0.
func EventMillis(t time.Time) Millis { return notZero(boundedMillis(t)) }

func notZero(m Millis) Millis {
	if m == 0 {
		return 1
	}
	return m
}

// boundedMillis takes a time that is more than about 140 million years from now for that bound, so that no sum overflows.
func boundedMillis(t time.Time) Millis {
	const bound = 1 << 52 // seconds
	return Millis(min(max(t.Unix(), -bound), bound)*1000 + int64(uint32(t.Nanosecond())/1e6))
}

// Later returns the later one of two times. Each of them may be 0 for none.
func (m Millis) Later(n Millis) Millis {
	if m == 0 || n == 0 {
		return m | n
	}
	return max(m, n) // without a branch, which the times of events would mislead
}

// Earlier returns the earlier one of two times. Each of them may be 0 for none.
func (m Millis) Earlier(n Millis) Millis {
	if m == 0 || n != 0 && n < m {
		return n
	}
	return m
}

// Time returns m as a time in UTC.
func (m Millis) Time() time.Time { return time.UnixMilli(int64(m)).UTC() }

// clock tells the time in a vnode.
type clock struct {
	sealed Millis    // time of the newest sealed epoch
	since  time.Time // when the vnode learned of it
	least  Millis    // how far the time has gone on from the seals
	read   Millis    // time of the current batch, or with event time that of the event or wake-up; 0: not read yet

	repaired uint64 // see [View]
	event    Millis // time of the current event; 0 if it has none
	accepted Millis // newest time of an event of the current batch that was not rejected
	before   Millis // accepted, without the current event
}

// learn takes the time of a sealed epoch.
func (c *clock) learn(v *View) {
	if v.Repaired > c.repaired {
		c.least = 0 // an operator may have set the time back
	}
	if v.Clock > c.sealed || v.Repaired > c.repaired {
		c.sealed, c.since, c.read, c.repaired = v.Clock, time.Now(), 0, v.Repaired
	}
}

// setEvent takes the time of the next event. One with the zero time has that of the app, or of the machine until the app has one.
func (c *clock) setEvent(t time.Time, app Millis) {
	if c.event, c.read = 0, app; !t.IsZero() {
		c.event = notZero(boundedMillis(t)) // EventMillis, without a call for each event
		c.read = c.event
	}
}

// accept counts the time of the current event, until reject takes that back.
func (c *clock) accept() { c.before, c.accepted = c.accepted, c.accepted.Later(c.event) }
func (c *clock) reject() { c.accepted = c.before }

// acceptedTimes holds the time of the newest event of each source that a vnode has accepted, and its [windowMarks].
type acceptedTimes map[string]Millis

// take moves the accepted time of a clock here.
func (all acceptedTimes) take(source string, c *clock) {
	if c.accepted != 0 {
		all[source], c.accepted = all[source].Later(c.accepted), 0
	}
}

// unsealed returns a copy of the times that a view does not have yet; nil if there are none.
func (all acceptedTimes) unsealed(v *View) map[string]Millis {
	maps.DeleteFunc(all, func(source string, at Millis) bool { return v.Newest[source].Later(at) == v.Newest[source] })
	if len(all) == 0 {
		return nil
	}
	return maps.Clone(all)
}

// now returns the time of the current batch. If this machine's clock lies behind, time goes on from
// the newest sealed epoch, as slowly as at the coordinator.
func (c *clock) now() Millis {
	if c.read == 0 {
		t := time.Now()
		c.read = Millis(t.UnixMilli())
		if c.sealed != 0 {
			// A seal that took long to arrive would otherwise set the time back a little.
			c.least = max(c.least, c.sealed+Millis(slew.Passed(t.Sub(c.since))))
			c.read = max(c.read, c.least)
		}
	}
	return c.read
}
