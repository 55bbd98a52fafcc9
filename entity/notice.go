package entity

import (
	"context"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// notice tells the coordinator of a new call, of one that has ended without it, or of a command's
// trouble. The call or the command is in the state of its entity. A new coordinator finds the calls
// there, and an entity repeats the notice of a command, so a crash loses nothing.
type notice struct {
	Key  string
	Name string `cbor:",omitempty"` // of the type of the request or command

	Call  string `cbor:",omitempty"`
	Ended bool   `cbor:",omitempty"`
	Since int64  `cbor:",omitempty"`
	Group string `cbor:",omitempty"`
	ID    string `cbor:",omitempty"` // that the request gives
	Body  []byte `cbor:",omitempty"` // of a small request, so that its first try need not read the entity

	// Instead of a call. With neither of the two texts, the commands of the sender wait no longer.
	From     string `cbor:",omitempty"` // the sender of the command
	Waits    string `cbor:",omitempty"` // why it waits
	Rejected string `cbor:",omitempty"` // why it was rejected
}

// maxNoticeBody is the size of the largest request that its notice holds.
const maxNoticeBody = 1 << 10

func noticeOf(call *staged) notice {
	n := notice{Name: call.Name, Call: call.Call, Since: call.Since, Group: call.head.Group}
	if len(call.Body) <= maxNoticeBody {
		n.ID, n.Body = call.head.ID, call.Body
	}
	return n
}

// passOn is the sink of the notices. It never waits for a call.
func passOn(ctx context.Context, m sheaf.Messages[notice]) error {
	if c, found := inside.CompanionOf[noticeTaker](ctx); found {
		return c.take(ctx, m.All)
	}
	return nil
}

// noticeTaker is a caller of any kinds.
type noticeTaker interface {
	take(context.Context, []sheaf.Message[notice]) error
}

// rejectionShown is how long a status names a rejected command.
const rejectionShown = 10 * time.Minute

// command takes the notice about a command.
func (f *failing) command(n notice, r rules) {
	name := partName{kindIn(n.Key), n.Name}.String()
	lane := fmt.Sprintf("%q %q", n.Key, n.From)
	switch {
	case n.Rejected != "":
		err := fmt.Errorf("%.100q from %.200q to %.200q was rejected: %s", name, n.From, n.Key, n.Rejected)
		f.failed(subject{api.ProblemCommand, fmt.Sprintf("run %.100q", name)}, name, err, rejectionShown)
	case n.Waits != "":
		of := subject{api.ProblemCommand, "run a command that waits"}
		if r == olderRules {
			of.kind = api.ProblemCall
		}
		err := fmt.Errorf("%.100q from %.200q waits in entity %.200q: %s", name, n.From, n.Key, n.Waits)
		f.failed(of, lane, err, forgetAfter)
	default:
		f.fine(lane)
	}
}
