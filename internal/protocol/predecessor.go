package protocol

import (
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/vnode"
)

// callAgain is the interval of calls to a process that did not answer.
const callAgain = 5 * time.Second

// predecessor is the process that the newest record names under the id of this one, which may replace it if it does not answer.
type predecessor struct {
	called  uuid.UUID // incarnation that was called last
	calling bool
	callAt  time.Duration // earliest time of the next call
	gone    bool          // the called incarnation did not answer
}

// unanswered reports whether an incarnation was called and did not answer.
func (p *predecessor) unanswered(inForce vnode.Member) bool {
	return p.gone && p.called == inForce.Incarnation
}

// call reports whether to call an incarnation now. It calls one after the other, since the answer of one says nothing about the
// next.
func (p *predecessor) call(inForce, self vnode.Member, now time.Duration) bool {
	switch {
	case p.calling || (p.unanswered(inForce) && now < p.callAt):
		return false
	case inForce.Address == "" || inForce.Address == self.Address: // no other process can answer there
		p.called, p.gone = inForce.Incarnation, true
		return false
	}
	p.gone = p.unanswered(inForce)
	p.called, p.calling, p.callAt = inForce.Incarnation, true, now+callAgain
	return true
}
