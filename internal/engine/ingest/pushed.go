package ingest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// pushedInput is what a [Resumable] and an [Inlet] share: a name that one member holds at a time, and
// whose events the program pushes there. It knows how far they are taken and sealed, and how it ends.
type pushedInput struct {
	name   string
	host   pushedHost
	limit  int64                                      // largest number of bytes of unsealed events
	source <-chan struct{}                            // closed when the end is sealed
	seal   func(ctx context.Context, to uint64) error // returns when a record holds all events up to there
	leave  func(ctx context.Context) error            // ends the input, and frees its name
	open   context.Context                            // ends with the input; then every call returns its cause
	end    context.CancelCauseFunc

	// stalled reports whether the full queue of an entity keeps the dealer from reading up to a position.
	// Close deals all that an input has taken, so it must then take no more. But one that is read goes
	// on, since it may owe its events to an epoch.
	stalled func(position uint64) bool
	// isStopped reports whether the input has filled the room for the work that waits for a fix.
	isStopped func() bool

	mu        sync.Mutex // guards the fields below
	sealed    uint64     // position
	last      uint64     // position up to which events were taken
	lastPrint uint64     // the fingerprint at last, which a resumable producer compares; 0 for none
	finished  bool       // no event will ever follow
	closing   bool       // it takes no more events
	news      local.News
}

// newPushed sets up an input, and returns its source.
func (ss *Sources) newPushed(name string, input *pushedInput, from Log, events pushed) *source {
	s := ss.newSource(protocol.SourceLog{Source: name}, from, events)
	input.name = name
	input.host = &ss.target
	input.limit = ss.limits.History
	input.source = s.done
	input.seal = func(ctx context.Context, to uint64) error {
		return ss.sealCuts(ctx, map[string]uint64{name: to})
	}
	input.leave = func(ctx context.Context) error { return ss.leave(ctx, name, events) }
	input.stalled = func(position uint64) bool {
		return ss.fullQueues.Holding(name) != "" && s.read.Load() < position
	}
	input.isStopped = func() bool { return ss.fullQueues.Holding(name) == local.WaitingWork }
	input.open, input.end = context.WithCancelCause(context.Background())
	return s
}

// takeSeal takes a cut, and reports whether that seals more of the events here. One above the newest
// of them was sealed for another holder of the name, and its record is about to fence this one. The
// caller holds the lock.
func (r *pushedInput) takeSeal(cut uint64) bool {
	if cut <= r.sealed || cut > r.last {
		return false
	}
	r.sealed = cut
	r.news.Tell()
	return true
}

// pushedHost is the [target] of a [pushedInput]. Typed code refers to a [Resumable], which so
// must not name the parts of the instance.
type pushedHost interface {
	gaveUp(ctx context.Context, err error) error
	waitForSeal() sealWait
	takeRejected(source string) error
}

// sealWait is a [cluster.SealWait].
type sealWait interface {
	Hurry()
	Stalled() error
}

func (t *target) gaveUp(ctx context.Context, err error) error { return t.process.GaveUp(ctx, err) }

func (t *target) waitForSeal() sealWait { return new(t.coordinator.WaitForSeal()) }

func (t *target) takeRejected(source string) error { return t.deadLetters.takeRejected(source, 0) }

// begin sets the sealed position. It is called once, before any event is sent.
func (r *pushedInput) begin(cut backend.Cut) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sealed = cut.At
	r.last = cut.At
	r.lastPrint = cut.Fingerprint
	r.finished = cut.Ended
}

// Sealed is the position of the newest sealed event.
func (r *pushedInput) Sealed() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.sealed
}

// passed reports whether a sealed cut cannot be this producer's own: it lies above the newest event
// sent here, or the source ended before that event. Then the name was opened elsewhere. Or the cut has
// fallen, since the store has forgotten the name.
//
// It gets the record under the lock: an older one may have a cut below the events that were freed since.
func (r *pushedInput) passed(newest func() *ledger.Record) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	cut, _ := newest().CutOf(r.name)
	return cut.At > r.last || cut.Ended && cut.At < r.last || cut.At < r.sealed
}

// taken is the position of the newest event that was sent.
func (r *pushedInput) taken() uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.last
}

// shut makes the producer accept no more events. The accepted ones can still be sealed.
func (r *pushedInput) shut() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closing = true
	r.news.Tell()
}

// fail ends the producer with an error.
func (r *pushedInput) fail(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.end(err)
	r.news.Tell()
}

// Flush returns once all events sent before it are sealed.
func (r *pushedInput) Flush(ctx context.Context) error { return r.host.gaveUp(ctx, r.flush(ctx)) }

func (r *pushedInput) flush(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(r.open, func() { cancel(context.Cause(r.open)) })()
	to := r.taken()
	err := r.seal(ctx, to)
	r.mu.Lock()
	defer r.mu.Unlock()
	for err == nil && r.open.Err() == nil && r.sealed < to {
		err = r.news.Await(ctx, &r.mu, local.RepeatAfter)
	}
	if err = cmp.Or(context.Cause(r.open), err); err != nil {
		return fmt.Errorf("flush resumable producer %s: %w", r.name, err)
	}
	return nil
}

// flushed is Flush for the instance. It returns no error for a fenced or closed producer.
func (r *pushedInput) flushed(ctx context.Context) error {
	if err := r.flush(ctx); !errors.Is(err, api.ErrFenced) && !r.closed(err) {
		return err
	}
	return nil
}

// closed reports whether the error of a flush only says that the producer has ended with everything sealed.
func (r *pushedInput) closed(err error) bool {
	return errors.Is(err, api.ErrClosed) && r.Sealed() == r.taken()
}

// Close accepts no more events, seals the others, and leaves the name at that position.
func (r *pushedInput) Close(ctx context.Context) error {
	r.shut()
	err := r.flush(ctx)
	if err == nil || r.closed(err) {
		err = r.leave(ctx)
	}
	if err != nil && !r.closed(err) {
		return r.host.gaveUp(ctx, fmt.Errorf("close resumable producer %s: %w", r.name, err))
	}
	return nil
}

// The methods below are the dealer's, for a source whose events are pushed.

// beginPushed prepares a new stream, which begins at the cut of a record.
func (s *source) beginPushed(rec *ledger.Record) {
	if s.inlet != nil {
		s.stream.KeepMessagesWhole()
	}
	cut, _ := rec.CutOf(s.Source)
	s.stream.SetFingerprint(cut.Fingerprint)
}

// setFingerprint gives the stream the fingerprint for a cut at its highest position.
func (s *source) setFingerprint() {
	// Nobody has asked for the fingerprints of a resumable producer, so they must not raise the format of a store.
	isKept := s.inlet != nil || s.dealer.known.Rec.Identity.Format >= layout.Level8
	if high := s.stream.High(); isKept && high > s.stream.Sealed() { // the input has dropped what is sealed
		s.stream.SetFingerprint(s.pushed.fingerprintAt(high))
	}
}
