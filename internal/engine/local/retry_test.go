package local

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
)

var errDown = errors.New("the store is down")

func silentProblems(t *testing.T) *Problems {
	t.Helper()
	return newProblems(t.Context(), zap.NewNop(), NewTimeline(zap.NewNop()), nil)
}

func wantNoProblem(t *testing.T, when string, problems *Problems) {
	t.Helper()
	if all := problems.List(); len(all) > 0 {
		t.Errorf("%s: got the problems %v, want none", when, all)
	}
}

func TestRetryPausesLongerUntilATrySucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		problems := silentProblems(t)
		retry := problems.Retry(PutSegment)
		for range 2 { // a success begins the pauses anew
			limit := backoff.ForIO().First
			for try := 1; try <= 10; try++ {
				began := time.Now()
				err := retry.Failed(t.Context(), api.ProblemStore, errDown)
				if pause := time.Since(began); err != nil || pause < limit/2 || pause > limit {
					t.Errorf("try %d: got %v after %v, want a pause of %v to %v", try, err, pause, limit/2, limit)
				}
				all := problems.List()
				if len(all) != 1 || all[0].Doing != PutSegment || all[0].Times != try || !errors.Is(all[0].Err, errDown) {
					t.Errorf("try %d: got the problems %v", try, all)
				}
				limit = min(2*limit, backoff.ForIO().Most)
			}
			retry.Fine()
			wantNoProblem(t, "after a success", problems)
		}
	})
}

func TestRetryEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		problems := silentProblems(t)
		retry := problems.Retry(PutSegment)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()

		err := retry.Failed(ctx, api.ProblemStore, errDown)
		if all := problems.List(); !errors.Is(err, context.DeadlineExceeded) || len(all) != 1 {
			t.Errorf("end during the pause: got %v and the problems %v, want the deadline and one", err, all)
		}
		retry.Forget()
		wantNoProblem(t, "after Forget", problems)

		if err := retry.Failed(ctx, api.ProblemStore, errDown); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("end before the failure: got %v, want the deadline", err)
		}
		wantNoProblem(t, "end before the failure", problems)
	})
}
