package dispatch

import (
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/entities/calls"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// A program that has returned after a later release finds work that only that release knows. Its
// commands wait in their entities, and its calls are shelved. The status shows all of it as one problem.

// laterRelease names the release that has written the states, if this program has returned after it.
// Otherwise it is empty.
type laterRelease string

func (s *environment) laterThan(rec *backend.Record) laterRelease {
	switch {
	case !codec.Lists(rec.Identity.StateShape, s.Version, s.Shape):
		return ""
	case rec.StateVersion == s.Version:
		return laterRelease(fmt.Sprintf("the later release of version %d of the app", s.Version))
	}
	return laterRelease(fmt.Sprintf("version %d of the app", rec.StateVersion))
}

func laterWork() subject { return subject{api.ProblemCommand, "run the work of a later release"} }

func (r laterRelease) neededBy(work string) error {
	return fmt.Errorf("it waits until you deploy %s, or a newer one: %s", r, work)
}

var errLater = errors.New("its request is of a later release")

// isLater reports whether only the later release can make a call. Its request is nil if not at hand.
func (s *scheduler) isLater(request []byte) bool {
	return s.later != "" && (s.typ.Try == nil || request != nil && !s.typ.Reads(request))
}

// lateNotes is more than the notes of the term before that may arrive after the scan.
const lateNotes = 64

// shelve leaves a call to the later release, and tells that of the wait unless it is noted. It needs the lock.
func (s *scheduler) shelve(c *calls.Call, noted bool) {
	if !s.queue.Shelve(c) {
		return
	}
	if !noted {
		c.Note += lateNotes // an entity takes only a note with a higher number
		s.noteSoon(c)
	}
	s.showShelved()
}

// showShelved keeps the type's share of the problem true. It needs the lock.
func (s *scheduler) showShelved() {
	has := s.queue.Shelved() > 0 && s.ctx.Err() == nil
	if has == s.shelfShown {
		return
	}
	s.shelfShown = has
	if work := "calls of " + s.name; has {
		s.env.commands.failed(laterWork(), work, pending.Notice{}, s.later.neededBy(work), longestNamedPause)
	} else {
		s.env.commands.fine(work)
	}
}
