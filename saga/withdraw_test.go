package saga_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// settlement waits for a payment, which the compensation of its step would refund.
type settlement struct{}

func (settlement) Apply(t *entity.Turn, a *Account) error { return t.Until(a.Cents > 0, time.Hour) }

func settling() saga.Step[Job] {
	return saga.Tell("wait",
		func(Job) entity.Event { return entity.Telling("a", settlement{}) },
		func(Job) entity.Event { return entity.Telling("a", move{-5}) })
}

func (l *lab) cancelWhileItWaits(step saga.Step[Job], more ...entity.Part) {
	l.t.Helper()
	parts := append(jobParts(l.call("seat"), step), entity.Applies[settlement]())
	must(l.t, l.tryOpen(newWallet(append(parts, more...)...)))
	tell(l, saga.Start[Job]{})
	pass(time.Second)
	tell(l, saga.Cancel[Job]{})
	pass(time.Minute)
}

func TestCancelWithdrawsTheCommandOfAStepThatAllowsIt(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		wantText(t, l.tryOpen(jobs(l.call("seat").Withdrawable())), "only a saga.Tell")
		l.cancelWhileItWaits(settling().Withdrawable())
		l.wantSteps("undone failed")
		l.wantEnd(saga.ErrCancelled, "undone failed")
		l.wantProblem("")
	})
}

func TestCancelWaitsForAnyOtherCommand(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		l.cancelWhileItWaits(settling())
		l.wantSteps("done running")
		must(t, entity.Tell(t.Context(), l.in, "a", open{5}))
		l.wantEnd(saga.ErrCancelled, "undone undone")
		a, err := entity.Get[Account](t.Context(), l.in, "a")
		must(t, err)
		want(t, "the payment that is not refunded", a.Cents, 0)
	})
}

// The call has no effect in its first attempt, but nothing says so.
func TestOnlyACallWithoutCompensationLeavesASagaInDoubt(t *testing.T) {
	for _, isPermanent := range []bool{false, true} {
		t.Run("", func(t *testing.T) {
			inLab(t, func(t *testing.T, l *lab) {
				step, warning := l.call("pay"), ""
				if isPermanent {
					step, warning = l.permanent("pay"), "its effect may stand"
				}
				l.set("pay", func(ctx context.Context) error {
					if entity.Try(ctx) == 1 {
						return errDown
					}
					return entity.Final(errDown)
				})
				l.open(step)
				tell(l, saga.Start[Job]{})
				_, err := saga.Result[Job](t.Context(), l.in, "1")
				pass(time.Second)
				want(t, "the doubt", errors.Is(err, entity.ErrInDoubt), isPermanent)
				l.wantProblem(warning)
			})
		})
	}
}

// fallback goes on waiting after a step that has failed.
type fallback struct{}

func (fallback) Apply(t *entity.Turn, _ *Account) error {
	_, _ = entity.TellStep(t, "unknown", move{1}).Stays().Wait()
	return t.Sleep(time.Hour)
}

// After a failed step, the command may be compensating by hand.
func TestCancelWaitsForACommandWithAFailedStep(t *testing.T) {
	inLab(t, func(t *testing.T, l *lab) {
		do := func(Job) entity.Event { return entity.Telling("a", fallback{}) }
		undo := func(Job) entity.Event { return entity.Telling("a", move{-5}) }
		l.cancelWhileItWaits(saga.Tell("wait", do, undo).Withdrawable(), entity.Applies[fallback]())
		l.wantSteps("done running")
	})
}
