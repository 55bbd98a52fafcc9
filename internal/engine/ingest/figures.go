package ingest

import (
	"context"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/entities/figures"
)

// asked is a question whose outcome is to be counted.
type asked struct {
	ctx     context.Context
	figures *figures.Commands
	at      time.Duration
	durable bool // false for AskNow
}

// count takes the error that the caller of the command at an index gets.
func (a asked) count(command int, err error) {
	outcome, hasReply := outcomeOf(a.ctx, err)
	a.figures.Count(command, outcome, uint(a.at)) // the time spreads the callers over the counters
	if hasReply && a.durable {
		a.figures.Replied(command, a.at)
	}
}

// outcomeOf tells refusals from faults as sheaf.Refusal does.
func outcomeOf(ctx context.Context, err error) (_ figures.Outcome, hasReply bool) {
	if err == nil || errors.Is(err, api.ErrNoAnswer) {
		return figures.Done, true
	}
	_, isRefused := errors.AsType[*api.RefusedError](err)
	switch {
	case !isRefused && ctx.Err() != nil:
		return figures.Abandoned, false
	case !isRefused || errors.Is(err, errkind.ErrFault) || errors.Is(err, extension.ErrBusy):
		return figures.Fault, isRefused
	}
	return figures.Refused, true
}
