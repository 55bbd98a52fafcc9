package ingest

import (
	"context"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/vnode"
)

// ErrAnswerType is sheaf.ErrAnswerType.
var ErrAnswerType = errkind.ErrAnswerType

// Unanswered returns the error of a call that has no answer from its vnode. The cause of ctx, or a
// problem of the instance, may hold the answer to another request, as in an errgroup. Then only its
// text stays, so that nobody takes it for the answer to this one.
func Unanswered(ctx context.Context, err error) error {
	_, refused := errors.AsType[*api.RefusedError](err)
	if !refused && !errors.Is(err, api.ErrNoAnswer) && !errors.Is(err, ErrAnswerType) {
		return err
	}
	err = errkind.Portable(err, []error{api.ErrClosed, api.ErrFenced})
	return errors.Join(err, ctx.Err())
}

// untaken returns the error of an event that the producer has not taken. If it has a ticket, an
// earlier try may count all the same.
func (a *asking) untaken(ctx context.Context, err error) error {
	err = Unanswered(ctx, err)
	if a.ticket != "" {
		return errkind.MarkMayCount(err)
	}
	return err
}

// abandoned returns the error of an event that a producer has taken, and that has no answer.
func (a *asking) abandoned(ctx context.Context, producer string, err error) error {
	err = Unanswered(ctx, err)
	err = fmt.Errorf("ask producer %s: the outcome of event %d is unknown: %w", producer, a.position, err)
	return errkind.MarkMayCount(err)
}

// valueOf returns the value of the answer to an event of a producer.
func (a *asking) valueOf(x vnode.Answer, producer string) ([]byte, error) {
	if a.now {
		x.Refused = errkind.MarkMayCount(x.Refused) // it is not sealed, and a replay may accept the event
	}
	_, lost := receipt.ClaimIn(x.Value)
	switch {
	case lost && a.ticket != "": // its command has ended, and the receipt is gone
		return nil, a.abandoned(context.Background(), producer, api.ErrAnswerLost)
	case errors.Is(x.Refused, receipt.ErrLate): // an earlier try may count
		return nil, fmt.Errorf("ask producer %s: event %d: %w", producer, x.Position, x.Refused)
	case x.Refused != nil:
		return nil, &api.RefusedError{Producer: producer, Position: x.Position, Err: x.Refused}
	case x.Value == nil:
		return nil, fmt.Errorf("%.0wthe event was applied, but its update gave no reply: "+
			"call sheaf.Answer there, or ask for sheaf.Ignored", api.ErrNoAnswer)
	}
	return x.Value, nil
}
