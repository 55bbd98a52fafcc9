package local

import (
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/timelinekind"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

const (
	slowFrom  = 20 * time.Microsecond // time of an event from which the bytes that may be in flight are seconds of work for one vnode
	namedFrom = time.Millisecond      // time of an event from which that is a problem
	namedFor  = 10 * time.Second      // how long it stays one, since a look may fall between two batches
)

// Halt asks a vnode of this instance to drop the batches that wait for it, by a restart. Only one that is slow does so.
func (a *System) Halt(v vnode.ID) {
	if int(v) < len(a.slots) {
		a.slots[v].halt.Store(true)
	}
}

// StaysInTurns is called at regular intervals. It reports whether this call and the one before have
// found the same vnode in the app's turns.
func (a *System) StaysInTurns() (stays bool) {
	for _, s := range a.slots {
		// Each watch is asked, since it compares with its last answer.
		stays = s.shared.Load().StaysInTurns() || stays
	}
	return stays
}

// lookAtPace tells all senders of a vnode that is slow, and names its key (I15).
func (w *watcher) lookAtPace(s *actorSlot) {
	pace, measured := s.watch.Pace(lookForBlocked)
	halt, slow := s.halt.Swap(false), measured && pace.Each >= slowFrom
	if slow {
		w.Paces.Report(s.vnode, pace.Each, pace.Origin == layout.Sent)
		w.others.Slow(s.vnode, pace.Each, pace.Origin == layout.Sent)
	}
	if slow && halt {
		s.watch.Halt()
		w.Process.Timeline().Note(time.Time{}, timelinekind.Replay,
			"vnode %d restarts, to get its backlog in small parts", s.vnode)
	}
	switch named, was := w.named[s.vnode]; {
	case slow && pace.Each >= namedFrom:
		w.named[s.vnode] = time.Now()
		w.Process.Problems().waits(api.ProblemSlow, keepUp(s.vnode), fmt.Errorf(
			"vnode %d needs %v for an event and has a backlog, at key %.300s of %q: its senders wait for it, while "+
				"checkpoints continue; make that update faster, "+
				"or split the key", s.vnode, pace.Each.Round(namedFrom/10), fmt.Sprintf("%#v", pace.Key), pace.Origin))
	case was && time.Since(named) > namedFor:
		delete(w.named, s.vnode)
		w.Process.Problems().Fine(keepUp(s.vnode))
	}
}

func keepUp(v vnode.ID) string { return fmt.Sprint("keep up with the events of vnode ", v) }
