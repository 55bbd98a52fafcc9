package saga_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// startDeaf starts a job whose only step ignores its context, and returns after some time.
func (l *lab) startDeaf(takes time.Duration, err error) {
	l.set("a", func(context.Context) error {
		<-time.After(takes)
		return err
	})
	l.open(l.call("a"))
	tell(l, start{})
	pass(time.Second)
}

func TestGivingUpWaitsForTheFunctionOfAStep(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.startDeaf(3*time.Minute, errDown)
		pass(2 * time.Minute)
		l.wantCalls("")
		l.wantProblem("has not returned")
		l.wantEnd(entity.ErrGaveUp, "undone")
	})
}

func TestOrderKeepsTheSuccessOfARunningStep(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.startDeaf(20*time.Second, nil)
		l.order("Job/1", "no")
		l.wantEnd(nil, "done")
		pass(time.Minute)
		l.wantCalls("a")
	})
}

func TestOrderWaitsABoundedTimeForARunningStep(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.startDeaf(2*time.Minute, errDown)
		l.order("Job/1", "no")
		pass(25 * time.Second)
		l.wantCalls("")
		pass(15 * time.Second)
		l.wantCalls("-a")
		l.wantEnd(saga.ErrUndone, "undone")
		pass(2 * time.Minute)
	})
}

func TestCloseKeepsTheTriesOfACallThatIsAboutToBeGivenUp(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		var last atomic.Int64
		l.set("a", func(ctx context.Context) error {
			try := int64(entity.Try(ctx))
			want(t, "the number of the try", try, last.Swap(try)+1)
			return entity.RetryAfter(errDown, time.Second)
		})
		l.open(l.call("a"))
		tell(l, start{})

		// The second coordinator holds the end back, from the deadline at 60 s until 65 s.
		for _, runs := range []time.Duration{55 * time.Second, 7 * time.Second} {
			pass(runs)
			must(t, l.in.Close(t.Context()))
			l.open(l.call("a"))
		}
		l.wantEnd(entity.ErrGaveUp, "undone")
	})
}
