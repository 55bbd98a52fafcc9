package queues

import "slices"

const (
	// outageGap is the time without a seal from which a queue is excused. While it holds the time, its
	// wake-up keeps asking for epochs.
	outageGap = 10_000
	// lingerSeals is for how many seals a hold outlasts its command. What that has sent is in flight at
	// the first or the second, and must arrive before the timers fire.
	lingerSeals = 2
)

// Set has the queues of one activation of a vnode. Its zero value is ready for use.
type Set struct {
	// Began is when the activation began.
	Began int64

	known   map[string]*queue // those that are not short, or have a watermark; by the entity's key
	holding map[string]*queue // those of them for which an input or the time waits

	lingering []endedHold // at most one for each seal
	lastSeal  int64       // or when a queue began to hold, if none did at that seal
	isChanged bool        // see [Set.Changed]
}

// endedHold is a hold on the time whose command has run.
type endedHold struct {
	at    int64
	seals int // that it still lasts
}

// Observe takes the facts of a turn, whose event comes from an origin. It returns when the entity needs
// its next turn at the latest, by the app's time; 0 if it needs none.
func (s *Set) Observe(key, origin string, f *Facts, now Time) (wakeAt int64) {
	q := s.known[key]
	if q == nil {
		if f.IsShort && f.Watermark == 0 && !s.inherits(f, now) {
			return 0
		}
		q = s.add(key, f, now)
	}
	s.excuseInOutage(q, now.Machine)
	wasShown, heldAt := q.stopsTime(), q.holdAt
	q.follow(f, now.Machine)

	// A wake-up has no input that could wait.
	if origin != "" && f.Arrival > q.inputs[origin] && q.holdsInput(f.Arrival, now.Machine) {
		q.inputs[origin] = f.Arrival
		s.isChanged = true
	}
	s.settle(key, q, wasShown, now)
	if heldAt != 0 && heldAt != q.holdAt {
		s.linger(heldAt)
	}

	switch {
	case f.Length == 0:
		delete(s.known, key)
	case q.holdAt != 0:
		return now.App + 1 // see Search
	case len(q.inputs) > 0 && q.lasts(q.movesUntil, now.Machine):
		return max(q.movesUntil, now.App+1) // the inputs go on then, unless a command has left
	}
	return 0
}

// inherits reports whether timers wait for a command that an earlier activation has queued.
func (s *Set) inherits(f *Facts, now Time) bool {
	hasWatermark := f.Watermark != 0 || f.HolderWatermark != 0
	return hasWatermark && f.firstSince() < s.Began && !f.isOvertaken(now)
}

func (s *Set) add(key string, f *Facts, now Time) *queue {
	q := newQueue(f, now.Machine)
	q.inputs = map[string]Pressure{}
	if s.inherits(f, now) {
		// Nothing says whether it was long, so its commands count as a backlog. That errs towards late timers.
		q.backlogEnd = now.Machine
		q.excusedUntil = now.Machine + patience
	}
	if s.known == nil {
		s.known = map[string]*queue{}
		s.holding = map[string]*queue{}
	}
	s.known[key] = q
	return q
}

// excuseInOutage keeps a hold on the time while nothing is sealed, since no step can end then. A queue
// is excused only once, unless it is long and has moved since. Rare seals would otherwise stop the timers.
func (s *Set) excuseInOutage(q *queue, now int64) {
	isOutage := now-s.lastSeal > outageGap
	if q.holdAt == 0 || !isOutage || q.excusedAt != 0 && q.excusedAt != s.lastSeal {
		return
	}
	q.excusedUntil = now + patience
	q.excusedAt = s.lastSeal
}

// settle brings what a queue holds back up to date. The argument wasShown is its earlier stopsTime.
func (s *Set) settle(key string, q *queue, wasShown bool, now Time) {
	released := q.releaseInputs(now.Machine)
	q.holdAt = q.timeToHold(now)
	s.isChanged = s.isChanged || released || q.stopsTime() != wasShown

	if q.holdAt == 0 && len(q.inputs) == 0 {
		delete(s.holding, key)
		return
	}
	if len(s.holding) == 0 {
		s.lastSeal = now.Machine // the vnode may have rested, and then has seen no seal
	}
	s.holding[key] = q
}

func (s *Set) linger(at int64) {
	if n := len(s.lingering); n > 0 && s.lingering[n-1].seals == lingerSeals {
		s.lingering[n-1].at = min(s.lingering[n-1].at, at)
		return
	}
	s.lingering = append(s.lingering, endedHold{at, lingerSeals})
}

// Sealed follows each seal of the vnode's capture, and ends the holds that are over. An entity cannot do
// that alone, since its wake-up goes by the time that it holds.
func (s *Set) Sealed(now Time) {
	for i := range s.lingering {
		s.lingering[i].seals--
	}
	s.lingering = slices.DeleteFunc(s.lingering, func(h endedHold) bool { return h.seals == 0 })
	for key, q := range s.holding {
		s.excuseInOutage(q, now.Machine)
		s.settle(key, q, q.stopsTime(), now)
	}
	s.lastSeal = now.Machine
}

// Holds reports whether anything waits. The vnode must then take part in each epoch.
func (s *Set) Holds() bool { return len(s.holding)+len(s.lingering) > 0 }

// HeldTime returns the time that the app may not pass; 0 if there is none.
func (s *Set) HeldTime() (at int64) {
	for _, q := range s.holding {
		at = earlier(at, q.holdAt)
	}
	for _, h := range s.lingering {
		at = earlier(at, h.at)
	}
	return at
}

// HeldTimeOf is HeldTime for the queue of one entity.
func (s *Set) HeldTimeOf(key string) int64 {
	if q := s.holding[key]; q != nil {
		return q.holdAt
	}
	return 0
}

// Waiting is something that waits for the queue of an entity.
type Waiting struct {
	Key    string // of the entity
	Origin string // of the input, or [Timers]
}

// Timers is the origin in a [Waiting] for the app's time. Only a queue that has been long is listed for
// that. No input can have this name.
const Timers = "sheaf:timers"

// Changed returns all that waits, if that has changed since the last call.
func (s *Set) Changed() (all []Waiting, isChanged bool) {
	if !s.isChanged {
		return nil, false
	}
	s.isChanged = false
	for key, q := range s.holding {
		for origin := range q.inputs {
			all = append(all, Waiting{key, origin})
		}
		if q.stopsTime() {
			all = append(all, Waiting{key, Timers})
		}
	}
	return all, true
}
