package queues

import (
	"cmp"
	"maps"
)

// These are milliseconds.
const (
	// credit is how much longer a queue counts as moving for each command that leaves it.
	credit = 3_000
	// patience bounds that credit. It is also how long timers wait for a command in any queue.
	patience = 60_000
	// mostDebt is how much of the time in which it has stood still a queue must make up for. That is
	// more than one credit, or one that crawls would seem to move after each command.
	mostDebt = 2 * credit
	// clockSlack is how far the app's time may be ahead of the clock by which a command has arrived.
	clockSlack = 1_000
)

// Facts describe the queue of an entity at the end of a turn.
type Facts struct {
	Length int // the queued commands and their holder

	IsLong  bool // it has reached the bound at which callers are refused
	IsShort bool // it is below half of that bound
	HasRoom bool // it is below half of each bound at which it is full

	// Arrival is what the turn has done to the queue, if it has added a command.
	Arrival Pressure

	HeldSince int64 // when the holder began; 0 without one
	SleepEnd  int64 // when the holder's sleep ends; 0 without one

	// The watermark of a command is the time that the app should not pass before it has run. Only
	// the commands of sources and entities have one, and only with FollowSources.

	Watermark       int64 // of the first queued command that has one; 0 if none has
	Since           int64 // when that command has arrived
	HolderWatermark int64 // the one that the holder had in the queue; 0 if it had none
}

// Pressure says how long the input of a command must wait. A higher value replaces a lower one.
type Pressure uint8

const (
	// None lets the input go on.
	None Pressure = iota
	// Crowds holds it back while the queue moves, until that has room.
	Crowds
	// Lengthens holds it back while the queue moves, until that is short.
	Lengthens
	// Fills holds it back until the queue has room.
	Fills
)

// Time is a moment by both clocks.
type Time struct {
	Machine int64
	App     int64
}

// queue is what an activation knows of the queue of one entity.
type queue struct {
	Facts // of its last turn

	movedAt    int64 // when a command last left it
	movesUntil int64 // from then on it stands still, unless a command leaves

	wasLong    bool  // since it was last empty
	peak       int   // its greatest length while it was long
	backlogEnd int64 // the commands that had arrived by then are its backlog; 0 if it has none
	tail       int64 // for how much longer it may move before arrivals no longer join the backlog

	excusedUntil int64 // timers wait until then even if it stands still
	excusedAt    int64 // the seal before the outage for which it was excused; 0 if it may be again

	inputs map[string]Pressure // those that wait, by origin
	holdAt int64               // the app's time does not pass this; 0 if timers do not wait
}

func newQueue(f *Facts, now int64) *queue {
	lastMove := f.HeldSince
	if lastMove == 0 {
		lastMove = now // without a holder, the queue is running
	}
	return &queue{Facts: *f, movedAt: lastMove, movesUntil: lastMove + credit}
}

// follow takes the facts of a turn.
func (q *queue) follow(f *Facts, now int64) {
	if f.Length < q.Length {
		q.movesUntil = max(q.movesUntil, now-mostDebt) + credit
		q.tail -= min(now-q.movedAt, credit) // an outage does not use it up
		q.movedAt = now
		if q.outlastsPatience() {
			q.excusedAt = 0
		}
	}
	q.movesUntil = min(q.movesUntil, now+patience)

	// Only growth counts. A queue whose commands send themselves again stays long for ever.
	if f.IsLong && f.Length > q.peak {
		q.wasLong = true
		q.peak = f.Length
		q.tail = patience
	}
	// The last commands of a backlog may arrive when its first have already left.
	if q.tail > 0 {
		q.backlogEnd = now
	}
	if f.HasRoom && !q.HasRoom {
		q.peak = f.Length // the inputs that it has held back may bring the rest of the backlog
	}
	q.Facts = *f
}

// outlastsPatience reports whether timers wait for its first command for as long as the queue moves.
func (q *queue) outlastsPatience() bool {
	at := earlier(q.Watermark, q.HolderWatermark)
	return q.wasLong || at != 0 && at <= q.backlogEnd
}

// isOvertaken reports whether the app's time has passed the arrival of the first command. All timers that
// it might have cancelled have then fired, and nothing is gained by waiting.
func (f *Facts) isOvertaken(now Time) bool { return now.App > f.firstSince()+clockSlack }

func (f *Facts) firstSince() int64 { return cmp.Or(f.Since, f.HeldSince) }

// lasts reports whether it is worth waiting until a time. It is not if the holder sleeps beyond that.
func (q *queue) lasts(until, now int64) bool { return until > max(now, q.SleepEnd) }

// holdsInput reports whether an input with some pressure has to wait.
func (q *queue) holdsInput(p Pressure, now int64) bool {
	switch p {
	case Fills:
		return !q.HasRoom
	case Lengthens:
		return !q.IsShort && q.lasts(q.movesUntil, now)
	case Crowds:
		return !q.HasRoom && q.lasts(q.movesUntil, now)
	default:
		return false
	}
}

// releaseInputs lets those go on that need not wait any more, and reports whether there were any.
func (q *queue) releaseInputs(now int64) bool {
	had := len(q.inputs)
	maps.DeleteFunc(q.inputs, func(_ string, p Pressure) bool { return !q.holdsInput(p, now) })
	return len(q.inputs) < had
}

// timeToHold returns the time that the app may not pass; 0 if timers need not wait.
func (q *queue) timeToHold(now Time) int64 {
	at, until := q.Watermark, max(q.Since+patience, q.excusedUntil)

	// A queue may itself wait for a timer, as that of a rate limiter. It then stands still once, is
	// overtaken, and no longer delays what it needs.
	isPatient := q.outlastsPatience() && !q.isOvertaken(now)
	if isPatient {
		at = earlier(at, q.HolderWatermark)
		until = max(until, q.movesUntil)
	}
	if at == 0 || !q.lasts(until, now.Machine) {
		return 0
	}

	// The watermark of an entity's command is only its arrival, though its cause may have been in a
	// log for hours. So the commands of the backlog stop the time where it is. Those that come
	// afterwards do not, or steady traffic would stop it for good.
	if isPatient && at <= q.backlogEnd {
		return min(at, now.App)
	}
	return at
}

// stopsTime reports whether timers wait for longer than they would for a short queue.
func (q *queue) stopsTime() bool { return q.holdAt != 0 && q.outlastsPatience() }

// earlier returns the earlier of two times, either of which is 0 if there is none.
func earlier(a, b int64) int64 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}
