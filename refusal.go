package sheaf

import (
	"errors"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
)

// Refusal returns the part of an error that a client of your service may see: the error with which an
// update or a command has rejected the request, or the error of a saga that was undone. For any other
// error it returns nil. Log such an error, and tell the client only that the server has failed. Package
// connect/web responds by this rule, so call Refusal for other protocols, such as gRPC.
//
// These are faults of the server, although they may be in a [*RefusedError]:
//   - A panic, a turn that has timed out, and a state that cannot be stored.
//   - A call that was given up, or whose final error is none of [App].Errors. So list an error there, such
//     as that of a declined card, if clients are to see it. They then see its whole text.
//   - A cycle or a full queue: entity.ErrBusy.
//   - Any error that is entity.ErrInDoubt, since an effect may stand.
//
// The error of a step stays a fault if the method wraps it, also with %v or %q. To tell the client
// something else, return an error of your own that does not have its text. The same error is no longer a
// fault once a method Done has copied its text into a state.
//
// If the method adds one of [App].Errors to such a fault, Refusal still returns nil, since the text is not
// for the client. Package connect/web then responds with the status of a refusal, and hides the text.
//
// An error that was stored before Sheaf began to mark its faults has no mark, and so counts as a refusal.
func Refusal(err error) error {
	if errors.Is(err, errkind.ErrFault) || errors.Is(err, extension.ErrBusy) {
		return nil
	}

	// A client takes a refusal for the end of a request that has had no effect, and sends a new one.
	if errors.Is(err, ErrMayCount) || errors.Is(err, errkind.ErrInDoubt) {
		return nil
	}
	if rejected, is := errors.AsType[*RefusedError](err); is {
		return rejected.Err
	}
	if outcome, is := errors.AsType[errkind.Refusal](err); is {
		return outcome.Err
	}
	return nil
}
