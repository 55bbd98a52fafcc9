package local

import (
	"context"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
)

// Retry is an operation that is tried until it succeeds. It keeps the problem of the operation and
// the pauses between its tries in step. The caller has the loop, since most also wait for other
// events. One goroutine at a time uses it.
type Retry struct {
	problems *Problems
	doing    string
	pauses   backoff.Backoff
}

// Retry begins an operation that is tried until it succeeds, with the pauses of [backoff.ForIO].
func (t *Problems) Retry(doing string) *Retry {
	return &Retry{problems: t, doing: doing, pauses: *backoff.ForIO()}
}

// Failed records the error of a try, and pauses until the next one is due. If ctx ends first, it
// returns the context's error. A try that fails after the end of ctx is not a problem.
func (r *Retry) Failed(ctx context.Context, kind api.ProblemKind, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	r.problems.Failed(kind, r.doing, err)
	return r.pauses.Wait(ctx)
}

// Fine records that a try succeeded. The pause after the next failure is the shortest again.
func (r *Retry) Fine() {
	r.problems.Fine(r.doing)
	r.pauses.Reset()
}

// Forget drops the problem, since the operation is not tried any more.
func (r *Retry) Forget() { r.problems.Forget(r.doing) }
