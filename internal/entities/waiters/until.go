package waiters

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// The bounds of the waiters in one entity (I8). Beyond them Until returns an error. To hold a source
// back instead would also hold back the command for which they wait.
const (
	MaxCount = 10_000
	MaxBytes = 4 << 20
)

// Verdict says what a call of entity.Turn.Until does.
type Verdict uint8

// The verdicts.
const (
	Unasked     Verdict = iota // the method has not called Until
	Repeats                    // it returns what it has in the run that has started the command's steps
	Ready                      // it returns nil
	Interrupted                // it returns the command's interruption
	TimedOut
	Crowded // it would wait, but the entity is at a bound
	Waits
)

// End is when a wait times out.
type End struct {
	Limit time.Duration // from the first wait; with a Date, from now

	// These are set only for entity.Turn.UntilDate.

	Date    int64
	IsPast  bool
	ByClock bool    // the method may have computed the date from the time of its run
	Site    uintptr // with ByClock: tells the calls in one program apart
}

// deadline returns that of a command that has been postponed, or is about to be.
func (e End) deadline(c *pending.Course) int64 {
	switch {
	// A limit that shrinks is mostly the time that is left until a fixed end.
	case e.Date == 0:
		return max(c.Deadline, after(c.Since, e.Limit))

	// Each run might find a later date. So only a review moves it, which also runs the method at the time of
	// its first wait.
	case e.ByClock && c.Deadline != 0:
		return c.Deadline
	}
	return e.Date
}

// Until returns the verdict for a command, in an entity with room for it.
func Until(w *pending.Wait, ready bool, end End) Verdict {
	switch c := &w.Course; {
	case c.Is(pending.Decided):
		return Repeats
	case ready:
		return Ready
	case w.Flags.Has(pending.Owed | pending.Aborted):
		return Interrupted
	case c.Ticket == 0 && (end.IsPast || end.Date == 0 && end.Limit <= 0):
		return TimedOut

	// The deadline may be that of another Until, in an if that this run has skipped.
	case c.Is(pending.Expired) && end.deadline(c) <= c.Deadline:
		return TimedOut
	}
	return Waits
}

// Postpone follows the verdict Waits. The ticket and the time count only at a part's first wait.
func Postpone(c *pending.Course, ticket uint64, now int64, end End) {
	if c.Ticket == 0 {
		c.Ticket = ticket
		c.Since = now
	}
	c.Deadline = end.deadline(c)
	c.Marks &^= pending.Fresh | pending.Expired | pending.ByClock
	if end.ByClock {
		c.Marks |= pending.ByClock
	}
	c.Streak = 0
}

// after rounds up, so that no wait is too short.
func after(since int64, limit time.Duration) int64 {
	return time.UnixMilli(since).Add(limit).Add(time.Millisecond - 1).UnixMilli()
}
