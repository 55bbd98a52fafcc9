package dispatch

import (
	"math/bits"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/calls"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// The scheduler notes the progress of a call in its entity, where the next coordinator finds it. Each
// note writes the entity, so there is one only before a long pause, after the tries have doubled,
// and at the end of a term. The methods of this file need the scheduler's lock, unless they take it.

// sweepAfter is how long the notes on doubled tries gather. So they share their epochs, and a short
// outage of a service writes nothing.
const sweepAfter = 5 * time.Minute

func (s *scheduler) mayNote() bool {
	return s.env.Require(layout.Level7, "remembering the tries of calls") == nil
}

// noteFailure follows a try that has failed, and may have named a pause.
func (s *scheduler) noteFailure(c *calls.Call, pause time.Duration) {
	c.Unnoted = true
	c.NamedPause = pause > 0
	c.Doubled = c.Doubled || bits.OnesCount32(c.Tries) == 1
	switch {
	case pause > pending.LongestPause || s.held:
		s.noteSoon(c)
	case c.Doubled && s.nextSweep == nil:
		s.nextSweep = time.AfterFunc(sweepAfter, s.sweep)
	}
}

// sweep notes the calls whose tries have doubled.
func (s *scheduler) sweep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nextSweep = nil
	for c := range s.queue.All() {
		if c.Doubled {
			s.noteSoon(c)
		}
	}
	s.sendNotes()
}

// noteSoon lets a pump note the progress that the call has by then.
func (s *scheduler) noteSoon(c *calls.Call) {
	if !c.Ended() && !c.NoteDue && s.mayNote() {
		c.NoteDue = true
		s.toNote = append(s.toNote, c)
	}
}

// noteAll notes what the entities do not know yet, when a term has ended.
func (s *scheduler) noteAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, x := range s.tries {
		s.acquit(x) // it still runs, but is not why the process ends
	}
	for c := range s.queue.All() {
		if c.Unnoted {
			s.noteSoon(c)
		}
	}
	s.sendNotes()
}

// sendNotes leaves half of the outbox's room to outcomes.
func (s *scheduler) sendNotes() {
	for len(s.toNote) > 0 {
		if !s.hasAmpleRoom() {
			return
		}
		c := s.toNote[0]
		s.toNote = s.toNote[1:]
		c.NoteDue = false
		if !c.Ended() {
			s.post(s.noteOf(c))
		}
	}
	s.toNote = nil
}

// noteOf returns the next note of a call.
func (s *scheduler) noteOf(c *calls.Call) outcome {
	c.Note++
	c.Unnoted = false
	c.Doubled = false
	p := pending.Progress{Note: c.Note, Tries: c.Tries, Unfinished: c.Unfinished, Failure: c.Failure}
	p.Shelved = c.IsShelved()
	p.At = time.Now().UnixMilli()
	p.Pause = restAfter(c.Unfinished)
	// An ordinary pause is short, and ends with a restart: that may have brought the fix.
	if c.NamedPause {
		p.Pause = max(p.Pause, c.PauseLeft(s.now()))
	}
	head := pending.Head{Form: pending.Retry, Progress: p.Encode()}
	return outcome{Message: Message{Key: c.Key, Item: c.ID.String(), Head: head}, of: s, call: c}
}

// recall takes the progress that another term has noted, unless the scheduler knows it.
func (s *scheduler) recall(c *calls.Call, p pending.Progress) {
	if p.Note <= c.Note {
		return
	}
	c.Note = p.Note
	c.Tries = max(c.Tries, p.Tries)
	c.Unfinished = p.Unfinished
	if p.Shelved {
		s.queue.Renew(c, s.now())
	}
	if p.Failure != nil {
		s.queue.Blame(c, s.failures.keep(p.Failure, c.Failure, s.queue.Counts().Failing))
	}
	next := s.timeOf(p.At) + p.Pause
	switch {
	case c.Unfinished >= restsFrom:
		s.rest(c, p.At, next)
	case next > s.now():
		c.NamedPause = true
		s.queue.Postpone(c, next)
		s.queue.OweNoTry(c)
	}
}
