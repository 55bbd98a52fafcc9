package dispatch

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/entities/calls"
	"github.com/sheaf-go/sheaf/internal/entities/workers"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/sidecar"
)

// A new term must assume that the one before has left an attempt of each call that it inherits, so a stop
// waits for a whole Timeout (I30). A coordinator that closes knows better, and says so in a sidecar object:
// its farewell. That counts only for the very next term. So nothing has to remove it, and a release that
// does not know it outdates it all the same. If it is lost, the next term waits as after a crash.

// farewell is that object.
type farewell struct {
	Store uuid.UUID `json:"store"`
	Term  uint64    `json:"term"`
	// Except has the calls of which an attempt may still run, on another member or from an earlier term.
	Except []uuid.UUID `json:"except,omitempty"`
	// Cut has those whose attempt Close has cancelled. The service may still be working on such a request. Only
	// an abort need not wait for that, since it would have cancelled the attempt itself.
	Cut []uuid.UUID `json:"cut,omitempty"`
}

// mostExcepted bounds the object. A term with more such calls leaves none.
const mostExcepted = 10_000

// farewellWithin bounds the time that a Close spends on it.
const farewellWithin = 2 * time.Second

// heardFarewell is what a term knows of the farewell before it.
type heardFarewell struct {
	listen sync.Once
	read   func()                                // starts the goroutine that sets left
	left   atomic.Pointer[map[uuid.UUID]remains] // nil unless there is one for this term
}

// remains is what earlier terms have left of the attempts of a call.
type remains uint8

const (
	noAttempt remains = iota
	cutAttempt
	unknownAttempt
)

// seek precedes the first use. A term that inherits nothing costs no request.
func (f *heardFarewell) seek() { f.listen.Do(f.read) }

func (f *heardFarewell) of(id uuid.UUID) remains {
	if left := f.left.Load(); left != nil {
		return (*left)[id]
	}
	return unknownAttempt
}

// clears reports whether the end of a call need not wait for earlier terms.
func (f *heardFarewell) clears(c *calls.Call) bool {
	left := f.of(c.ID)
	return left == noAttempt || left == cutAttempt && c.Aborted
}

// readFarewell lets the calls end that have waited for nothing.
func (t *term) readFarewell() {
	ctx, cancel := context.WithTimeout(t.ctx, workers.HelloWait)
	defer cancel()
	last, err := sidecar.Read[farewell](ctx, t.Objects, layout.Farewell)
	if err != nil || last.Term == 0 || last.Store != t.Newest().Identity.Store {
		return
	}
	if last.Term != t.termBefore(ctx, t.number) {
		return
	}
	left := map[uuid.UUID]remains{}
	for _, id := range last.Cut {
		left[id] = cutAttempt
	}
	for _, id := range last.Except {
		left[id] = unknownAttempt
	}
	t.farewell.left.Store(&left)
	for _, s := range t.sorted() {
		s.reviseOverlaps()
	}
}

// draftFarewell follows hold, and precedes the end of the term. It returns nil if the term does not know
// all that may still run. The attempts in this process are left to the caller.
func (t *term) draftFarewell() *farewell {
	t.mu.Lock()
	defer t.mu.Unlock()
	awaitsReplay := t.Opened.Notes && t.replayed == 0 && !t.hasOutlastedEarlierTries()
	isMustered := t.crew == nil || isClosed(t.crew.mustered)
	if len(t.Types) == 0 || t.refilling.Load() || awaitsReplay || !isMustered {
		return nil
	}
	f := &farewell{Store: t.Newest().Identity.Store, Term: t.number}
	for _, s := range t.schedulers {
		s.addUnsettled(f)
	}

	// If another call of Close has ended the term, that has let go of the tries on other members.
	if len(f.Except)+len(f.Cut) > mostExcepted || t.ctx.Err() != nil {
		return nil
	}
	return f
}

// hasOutlastedEarlierTries reports whether all that began before the term have timed out. It needs the lock.
func (t *term) hasOutlastedEarlierTries() bool {
	for _, s := range t.schedulers {
		if s.now() < endOfTask(0, s.typ.Timeout) {
			return false
		}
	}
	return true
}

// addUnsettled adds the calls that the end of this term leaves unsettled.
func (s *scheduler) addUnsettled(f *farewell) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.queue.All() {
		x := s.tries[c]
		runsElsewhere := x != nil && x.seat != nil && x.seat.rules.Member() != s.env.Self.Instance
		overlaps := s.awaitsTry(c) && s.overlapLeft(c) > 0
		wasOnlyCut := s.farewell.of(c.ID) == cutAttempt && len(s.whereabouts[c.ID].lost) == 0
		switch {
		case runsElsewhere, overlaps && !wasOnlyCut, s.typ.Spread && s.mayRunUnnamed(c):
			f.Except = append(f.Except, c.ID)
		case overlaps, x != nil && !c.Aborted:
			f.Cut = append(f.Cut, c.ID)
		}
	}
}

// sayFarewell must follow the return of all functions in this process.
func (s *environment) sayFarewell(ctx context.Context, f *farewell, within time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, min(farewellWithin, within))
	defer cancel()
	_ = sidecar.Write(ctx, s.Objects, layout.Farewell, f) // without it the next term only waits longer
}
