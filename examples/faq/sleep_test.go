package faq_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// Payout is a saga that pays after two weeks, in which it can be cancelled.
type Payout struct {
	Saga  saga.State
	Cents int
}

func TestPayoutSleepsAndOnlyALargeOneNeedsAnApproval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pay := func(context.Context, string, *Payout) error { return nil }
		isLarge := func(p Payout) bool { return p.Cents > 100_000 }
		payouts := saga.New(30*day,
			saga.If(isLarge, saga.Wait[Payout]("approval", day)),
			saga.Sleep("cooling-off", func(Payout) time.Duration { return 14 * day }),
			saga.Call("pay", pay, nil, entity.CallLimits{}),
		)
		app := entity.NewApp[struct{ Payout *Payout }]("payouts", payouts, entity.History(20, 30*day))
		c := sheaftest.NewCluster(t, app, 2)
		wantSteps := func(id, want string) {
			t.Helper()
			steps := c.States()["Payout/"+id].Of.Payout.Saga.Steps
			equal(t, "the steps of "+id, fmt.Sprint(steps[0].Status, " ", steps[1].Status, " ", steps[2].Status), want)
		}

		c.Send(entity.Telling("small", saga.Start[Payout]{Input: Payout{Cents: 500}}))
		c.Send(entity.Telling("large", saga.Start[Payout]{Input: Payout{Cents: 500_000}}))
		c.Send(entity.Telling("large", saga.Signal[Payout]{Step: "approval"}))
		c.Skip(13 * day)
		wantSteps("small", "skipped running pending")
		wantSteps("large", "done running pending")

		c.Send(entity.Telling("large", saga.Cancel[Payout]{}))
		c.Skip(2 * day)
		wantSteps("small", "skipped done done")
		wantSteps("large", "undone failed pending")
	})
}
