package ingest

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// InletLog holds the unsealed messages of an inlet. It is an [api.Source] of the app's events, with
// the positions that package layout describes. Package bridge implements it.
type InletLog interface {
	Log
	// Size returns the bytes that it holds.
	Size() int64
	// Fingerprint returns that of a message that it holds; 0 if the producer gave none.
	Fingerprint(n uint64) uint64
	// Drop forgets the messages up to a number, which are sealed.
	Drop(through uint64)
}

// Inlet is the source that an inlet's actor fills. It is read by the member that has opened it, and
// the dealer keeps its messages whole (internal/protocol/dealer_whole.go). It is safe for concurrent use.
type Inlet struct {
	pushedInput
	log     InletLog
	reading *userLog // where the dealer finds the end of the log
	timed   bool     // the events have times of their own
	refused bool     // the last call of Admit found the log full; guarded by mu
}

var _ pushed = (*Inlet)(nil)

// OpenInlet opens an inlet after its sealed messages. Its log must be empty.
func (ss *Sources) OpenInlet(ctx context.Context, name string, log InletLog) (*Inlet, error) {
	in := &Inlet{log: log, timed: ss.times.events.timed}
	s := ss.newPushed(layout.Inlet+name, &in.pushedInput, log, in)
	s.inlet = in
	in.reading = s.from
	if err := ss.openPushed(ctx, s); err != nil {
		return nil, err
	}
	return in, nil
}

// Admit reports whether the log may take the messages up to a number, which the caller must then
// append. It refuses while the log or a queue is full, and once the inlet or the instance closes.
func (in *Inlet) Admit(through uint64) bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.open.Err() != nil || in.closing || in.finished || in.stalled(in.last) || in.isStopped() {
		return false
	}
	if in.full() {
		if !in.refused {
			in.news.Tell() // Watch asks for an epoch
		}
		in.refused = true
		return false
	}
	in.refused = false
	in.last = layout.MessageEnd(through)
	return true
}

// Ending reports whether the log may end after the admitted messages, which the caller must then tell it.
func (in *Inlet) Ending() bool {
	in.mu.Lock()
	defer in.mu.Unlock()
	in.finished = in.finished || in.open.Err() == nil && !in.closing
	return in.finished
}

// ended reports whether the end of the log is sealed.
func (in *Inlet) ended() bool {
	select {
	case <-in.source:
		return true
	default:
		return false
	}
}

// Exists says which is the newest message that is known to exist. Until it is read, the source is
// behind, and so not idle.
func (in *Inlet) Exists(n uint64) { in.reading.end.Store(layout.MessageEnd(n)) }

// SetFailing says whether the producer is there, but cannot deliver. The source is then not idle.
func (in *Inlet) SetFailing(failing bool) { in.reading.waits.Store(failing) }

// Timed reports whether the events have times of their own.
func (in *Inlet) Timed() bool { return in.timed }

// CaughtUp says that the producer had no message after n at a time. Once that message is read, an app
// that follows its sources has at least this time.
func (in *Inlet) CaughtUp(n uint64, at time.Time) {
	// An earlier statement stays until it is used. Otherwise a source that is always a little behind
	// would never reach one. But a log that has shrunk may never come as far.
	said := &skip{position: layout.MessageEnd(n), caughtUp: at}
	if earlier := in.reading.probed.Load(); earlier == nil || earlier.position >= said.position {
		in.reading.probed.Store(said)
	}
}

// Watch calls changed after each seal, and some times a second besides. While the log is full, it asks
// for epochs. It returns nil once the end of the log is sealed, which frees the name. Otherwise it
// returns why the inlet or ctx has ended.
func (in *Inlet) Watch(ctx context.Context, changed func()) error {
	var seal sealWait
	for !in.ended() {
		if !in.full() {
			seal = nil
		} else if seal == nil {
			seal = in.host.waitForSeal()
		}
		if seal != nil {
			seal.Hurry()
		}

		sealed := in.Sealed()
		changed()
		if err := in.awaitNews(ctx, sealed); err != nil {
			return err
		}
	}
	return nil
}

// awaitNews waits a while, unless the sealed position is no longer the given one.
func (in *Inlet) awaitNews(ctx context.Context, sealed uint64) error {
	in.mu.Lock()
	defer in.mu.Unlock()
	switch {
	case in.open.Err() != nil:
		return context.Cause(in.open)
	case in.sealed != sealed:
		return nil
	}
	return in.news.Await(ctx, &in.mu, local.RepeatAfter)
}

// full implements [pushed].
func (in *Inlet) full() bool { return in.log.Size() >= in.limit }

// free implements [pushed].
func (in *Inlet) free(sealed uint64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if in.takeSeal(sealed) {
		in.log.Drop(layout.MessagesUpTo(sealed))
	}
}

// newest implements [pushed]. A read waits for no event of an inlet, since nobody learns when the
// inlet has taken one.
func (*Inlet) newest(vnode.ID) uint64 { return 0 }

// fingerprintAt implements [pushed].
func (in *Inlet) fingerprintAt(position uint64) uint64 {
	return in.log.Fingerprint(layout.MessagesUpTo(position))
}

// The methods below are the dealer's, for a source that is an inlet.

// disown has the vnodes take back the unsealed events of an earlier stream, if they have some.
func (s *source) disown() {
	if s.stream != nil && s.stream.Inherits() {
		s.giveUp(s.dealer.now,
			"begins after its committed messages: the vnodes take back what an earlier inlet gave them")
	}
}

// inletStatus returns the status of an inlet. It has no End, or alerts would take its positions
// for a lag in events.
func inletStatus(st api.SourceStatus) api.SourceStatus {
	name, _ := layout.InletName(st.Name)
	st.Inlet = &api.InletStatus{
		Name:   name,
		Read:   layout.MessagesUpTo(st.Read),
		Sealed: layout.MessagesUpTo(st.Sealed),
		End:    layout.MessagesUpTo(max(st.End, st.Read)),
	}
	st.End = 0
	return st
}
