package protocol

import (
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/vnode"
)

// EventTime says how the time follows from the events of the sources.
type EventTime struct {
	Lateness vnode.Millis  // the time stays so far behind the newest event of a source
	Idle     time.Duration // a source whose cut has not moved for so long does not hold back the time; 0: it does until it ends
	Sources  int           // the time begins when the store has cuts of so many sources
}

// eventClock tells the time that a seal writes into its record in an app with event time (I14). Nil: the app has none.
type eventClock struct {
	EventTime
	moved  map[string]movedCut
	looked time.Duration // newest look for idle sources
}

// movedCut says when the cut of a source last moved.
type movedCut struct {
	to uint64
	at time.Duration
}

func newEventClock(t *EventTime, newest *backend.Record, now time.Duration) *eventClock {
	if t == nil {
		return nil
	}
	c := &eventClock{EventTime: *t, moved: map[string]movedCut{}}
	c.note(newest, now)
	return c
}

func (c *eventClock) note(r *backend.Record, now time.Duration) {
	c.looked = now
	for _, cut := range r.Cuts {
		if last, known := c.moved[cut.Source]; !known || last.to != cut.At {
			c.moved[cut.Source] = movedCut{cut.At, now}
		}
	}
}

// seal writes the time into the record n, which seals an epoch and follows rec.
func (c *eventClock) seal(n, rec *backend.Record, now time.Duration) {
	c.note(n, now)
	at, ended := c.read(n)
	_, before := c.read(rec)
	n.Clock, n.Over = at, ended && (!before || len(n.Cuts) > len(rec.Cuts)) // a short source begins and ends within one epoch
	if newestOf(rec) != nil {                                               // otherwise rec has the time of a machine, from a version of the app without event time
		n.Clock = rec.Clock.Later(at)
	}
}

// read returns the time that follows from the cuts of a record, or 0 if there is none yet, and whether all sources have ended. Sources
// that are known and not read now count too, since their events are still to come.
func (c *eventClock) read(r *backend.Record) (at vnode.Millis, ended bool) {
	if len(r.Cuts) < max(1, c.Sources) {
		return 0, false
	}
	lowest, highest, ended := vnode.Never, vnode.Millis(0), true
	for _, cut := range r.Cuts {
		highest, ended = highest.Later(cut.Newest), ended && cut.Ended
		switch {
		case cut.Ended || c.idle(cut.Source):
		case cut.Newest == 0:
			return 0, false
		default:
			lowest = min(lowest, cut.Newest)
		}
	}
	if lowest == vnode.Never { // nothing holds back the time
		lowest = highest
	}
	if lowest == 0 {
		return 0, ended
	}
	return lowest - c.Lateness, ended
}

func (c *eventClock) idle(source string) bool {
	last, known := c.moved[source]
	return c.Idle > 0 && known && c.looked-last.at >= c.Idle
}

// passes reports whether the time passes with the next seal although no event has come, since a source has become idle.
func (c *eventClock) passes(rec *backend.Record, now time.Duration) bool {
	if c == nil || c.Idle == 0 {
		return false
	}
	c.looked = now
	at, _ := c.read(rec)
	return rec.Clock.Later(at) != rec.Clock
}

// deadlines returns when sources that hold back the time become idle.
func (c *eventClock) deadlines(rec *backend.Record) (at []time.Duration) {
	if c == nil || c.Idle == 0 {
		return nil
	}
	for _, cut := range rec.Cuts {
		if !cut.Ended && !c.idle(cut.Source) {
			at = append(at, c.moved[cut.Source].at+c.Idle)
		}
	}
	return at
}
