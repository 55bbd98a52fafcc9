package saga_test

import (
	"context"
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
