package ingest

import (
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/vnode"
)

// A vnode may say that an answer comes later, since its command waits in an entity. It then sends
// that answer by itself (vnode/answer_late.go), unless it moves or restarts, or the reply is lost.
// If any of these may be so, the call sends its event again to collect the answer.

// collectEvery bounds the delay after a loss that nothing has shown.
const collectEvery = 30 * time.Second

// inEntity is what such a call waits for.
const inEntity = "its command, which waits in the entity"

// errCollect ends the wait of a call that is to collect its answer. No caller gets it.
var errCollect = errors.New("the answer is to be collected")

// putOff is what a call knows of an answer that comes later.
type putOff struct {
	claim    receipt.Ticket // empty unless the answer comes later
	since    time.Time      // when the vnode said so
	connects uint64         // one more than the connections of the process at the first look
	stale    bool           // the vnode has begun a new activation, which knows nothing of the call
}

// hearLater reports whether an answer only says that the real one comes later.
func (a *asking) hearLater(x *vnode.Answer) bool {
	claim, _ := receipt.ClaimIn(x.Value)
	if claim != "" {
		a.later = putOff{claim: claim, since: time.Now()}
	}
	return claim != ""
}

// isAnnouncement reports whether a reply is the first word of a new activation.
func isAnnouncement(r *vnode.Reply) bool { return r.Kind == vnode.Gap && r.Round == vnode.AnyRound }

// awaitsLater returns why a call whose answer comes later has to stop waiting; nil if it need not.
// The caller holds the lock.
func (p *Producer) awaitsLater(a *asking) error {
	x, connects := &a.later, p.peers.Connects()+1
	if x.connects == 0 {
		x.connects = connects
	}
	if p.err != nil {
		return p.err
	}

	// Until the event is sealed, a new activation applies it again. The command may then not wait
	// at all, and its answer goes to this position alone.
	mayBeLost := x.stale || x.connects != connects || time.Since(x.since) > collectEvery
	if mayBeLost && p.history.sealed(a.position) {
		return errCollect
	}
	return nil
}

// collects prepares a call for sending its event again, if its wait has ended for that.
func (a *asking) collects(err error) bool {
	if err != errCollect { //nolint:errorlint // leave does not wrap it
		return false
	}
	*a = asking{woken: a.woken, index: a.index, batched: a.batched, ticket: a.later.claim.Collecting(a.position)}
	return true
}
