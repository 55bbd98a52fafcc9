package bridge

import (
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// repeatable is an [AskOnce] of any types.
type repeatable interface{ hasID() bool }

var _ repeatable = AskOnce[int, int]{}

func (m AskOnce[A, E]) hasID() bool { return m.Once.ID != "" }

func hasID(message any) bool {
	m, is := message.(repeatable)
	return is && m.hasID()
}

// afterTries returns the error of a request whose earlier tries may count, if it has an id. Only
// the vnode knows of these, so any error but its refusal leaves the outcome open.
func afterTries(err error, hasID bool) error {
	if _, refused := errors.AsType[*sheaf.RefusedError](err); refused || !hasID {
		return err
	}
	return errkind.MarkMayCount(err)
}

// told returns the error that the caller of a request gets. If the bridge is full or has stopped,
// and the request may count, that is also an [*UndeliveredError]: programs repeat until they get
// another one.
func (r *receiver) told(err error, hasID bool) error {
	err = afterTries(err, hasID)
	_, full := errors.AsType[*BoundError](err)
	if errors.Is(err, sheaf.ErrMayCount) && (full || errors.Is(err, sheaf.ErrClosed)) {
		return fmt.Errorf("%w: %w", r.failed(theRequest, "it has no outcome"), err)
	}
	return err
}
