package entity

import (
	"context"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// notice tells the coordinator that a call is due, or of a command's trouble. The call or the command
// is in the state of its entity, which repeats the notice for as long as it is there. So the
// coordinator keeps nothing that a crash could lose, and may drop any notice.
type notice struct {
	Key  string
	Call string `cbor:",omitempty"`
	Name string `cbor:",omitempty"` // of the type of the request or command

	// Instead of a call. With neither of the two texts, the commands of the sender wait no longer.
	From     string `cbor:",omitempty"` // the sender of the command
	Waits    string `cbor:",omitempty"` // why it waits
	Rejected string `cbor:",omitempty"` // why it was rejected
}

// passOn is the sink of the notices. It never waits for a call.
func passOn(ctx context.Context, m sheaf.Messages[notice]) error {
	type taker interface {
		take(context.Context, []sheaf.Message[notice]) error
	}
	if c, found := inside.CompanionOf[taker](ctx); found {
		return c.take(ctx, m.All)
	}
	return nil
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
