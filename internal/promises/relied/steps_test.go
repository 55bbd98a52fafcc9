package relied

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/sheaftest"
)

var receipts = sheaf.NewOutput[string]("receipts")

// act has an effect, but leaves the state of its account as it is.
type act struct{ By string }

func (c act) Apply(t *entity.Turn, _ *Account) (err error) {
	switch c.By {
	case "a call":
		entity.Call(t, charge{})
	case "a call's step":
		_, err = entity.CallStep(t, charge{}).Wait()
	case "a step to a third entity":
		_, err = entity.TellStep(t, "bob", deposit{1}).Wait()
	case "a step without a Wait":
		entity.TellStep(t, "bob", deposit{1})
	case "a sent command":
		entity.Send(t, "bob", deposit{1})
	case "a timer":
		entity.SendAfter(t, time.Second, "bob", deposit{1})
	case "a message":
		entity.Emit(t, receipts, "paid")
	case "a row":
		entity.Append(t, notes, "paid")
	case "an earlier part":
		entity.Send(t, "bob", deposit{1})
		return entity.ContinueApply(t, act{})
	case "a step before a refusal":
		_, _ = entity.TellStep(t, "bob", deposit{1}).Wait()
		return errClosed
	}
	return err
}

// actAndCycle then meets a cycle.
type actAndCycle struct{ By string }

func (c actAndCycle) Apply(t *entity.Turn, _ *Order) error {
	_, _ = entity.TellStep(t, "ann", act(c)).Wait()
	_, err := entity.TellStep(t, t.ID(), mark{"paid"}).Wait()
	return err
}

// A caller retries after ErrBusy, and would then have the effect twice.
func TestErrBusyIsFinalAfterAnyEffectThatLeavesTheStateAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		succeed := func(context.Context) error { return nil }
		app := newApp(entity.Applies[act](), entity.Applies[actAndCycle](), notes.Part(),
			bank(entity.CallLimits{}, succeed))
		app.Outputs = append(app.Outputs, receipts.To(&sheaftest.Sink[string]{}))
		in := open(t, inMemory(), app)
		must(t, entity.Tell(t.Context(), in, "ann", deposit{1}))
		for _, by := range []string{
			"a call", "a call's step", "a step to a third entity", "a step without a Wait", "a sent command",
			"a timer", "a message", "a row", "an earlier part", "a step before a refusal",
		} {
			err := entity.Tell(t.Context(), in, "17", actAndCycle{by})
			if err == nil || errors.Is(err, entity.ErrBusy) {
				t.Errorf("after %s: got %v, want a final error", by, err)
			}
		}
	})
}

// split credits several accounts, whose ids come from a client.
type split struct{ To []string }

func (c split) Apply(t *entity.Turn, _ *Order) error {
	var credits []entity.Step[struct{}]
	for _, id := range c.To {
		credits = append(credits, entity.TellStep(t, id, deposit{1}))
	}
	for _, credit := range credits {
		if _, err := credit.Wait(); err != nil {
			return err
		}
	}
	return nil
}

func TestIDThatIsTooLongStartsNoStepOfTheFirstRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in := open(t, inMemory(), newApp(entity.Applies[split]()))
		err := entity.Tell(t.Context(), in, "17", split{[]string{"ann", strings.Repeat("x", 5000)}})
		pass(5 * time.Second)
		want(t, "it is refused", err != nil, true)
		want(t, "ann's cents", balance(t, in, "ann"), 0)
		must(t, entity.Tell(within(t, time.Second), in, "17", mark{"free"}))
	})
}

// settle is a call whose method Done waits for a step, until a deploy mends that.
type (
	settle      struct{}
	beginSettle struct{}
	deployed    struct{ isMended bool }
)

func (beginSettle) Apply(t *entity.Turn, _ *Order) error {
	entity.Call(t, settle{})
	return nil
}

func (settle) Done(t *entity.Turn, _ *Order, _ string, _ error) {
	if entity.Use[deployed](t).isMended {
		entity.Send(t, "ann", deposit{1})
		return
	}
	_, _ = entity.TellStep(t, "ann", deposit{1}).Wait()
}

func TestDoneThatWaitsForAStepHasItsEffectOnceAfterTheFix(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := onDisk(t.TempDir())
		try := func(context.Context, string, settle) (string, error) { return "", nil }
		start := func(d deployed) *instance {
			app := newApp(entity.Applies[beginSettle](), entity.Calls(try, entity.CallLimits{}), entity.Provide(d))
			return open(t, cfg, app)
		}
		in := start(deployed{})
		must(t, entity.Tell(t.Context(), in, "17", beginSettle{}))
		pass(10 * time.Second)
		must(t, in.Close(t.Context()))

		in = start(deployed{isMended: true})
		pass(time.Minute)
		want(t, "ann's cents", balance(t, in, "ann"), 1)
	})
}

// payIn goes to an account that is closed. Its method Refused takes only an account.
type (
	payIn      struct{ Cents int }
	payOrder   struct{}
	payAndQuit struct{}
)

func (payIn) Apply(*entity.Turn, *Account) error                 { return errClosed }
func (c payIn) Refused(_ *entity.Turn, sender *Account, _ error) { sender.Cents += c.Cents }

func (payOrder) Apply(t *entity.Turn, o *Order) error {
	o.Status = "paid"
	entity.Send(t, "closed", payIn{5})
	return nil
}

func (payAndQuit) Apply(t *entity.Turn, _ *Account) error {
	entity.Send(t, "closed", payIn{5})
	t.Delete()
	return nil
}

// The program refunds its dead letters by itself, so nothing is left for an operator.
func TestDeadLetterSettlesARefusalThatCannotReachItsMethod(t *testing.T) {
	for name, e := range map[string]entity.Event{
		"another kind":     entity.Telling("17", payOrder{}),
		"a deleted sender": entity.Telling("ann", payAndQuit{}),
	} {
		bubble(t, name, func(t *testing.T) {
			var refunds atomic.Int64
			app := newApp(entity.Applies[payIn](), entity.Applies[payOrder](), entity.Applies[payAndQuit]())
			app.DeadLetter = func(sheaf.Rejected[entity.Event]) { refunds.Add(1) }
			in := open(t, inMemory(), app)
			send(t, in, e)
			pass(11 * time.Minute)

			want(t, "the refunds", refunds.Load(), 1)
			want(t, "the warnings", fmt.Sprint(in.Status().Problems), "[]")
			for _, x := range scanAll(t, in) {
				want(t, "what is pending in "+x.Key, len(x.State.Pending), 0)
			}
		})
	}
}

// Payout is a saga that cannot do without its second step.
type Payout struct{ Saga saga.State }

// share credits a partner, and then meets a ledger that may be closed.
type share struct{}

func (share) Apply(t *entity.Turn, o *Order) error {
	if _, err := entity.TellStep(t, "partner", deposit{1}).Wait(); err != nil {
		return err
	}
	if _, err := entity.CallStep(t, charge{}).Wait(); err != nil {
		return err
	}
	o.Status = "shared"
	return nil
}

func TestRetryOfASagaCreditsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ledger := func(context.Context) error {
			if time.Since(began) < 20*time.Second {
				return entity.Final(errClosed)
			}
			return nil
		}
		payouts := saga.New(time.Hour,
			saga.Tell("debit", func(Payout) entity.Event { return entity.Telling("ann", deposit{-1}) }, nil),
			saga.Tell("share", func(Payout) entity.Event { return entity.Telling("17", share{}) }, nil))
		in := open(t, inMemory(), newApp(payouts, entity.Applies[share](), bank(entity.CallLimits{}, ledger)))
		must(t, entity.Tell(t.Context(), in, "1", saga.Start[Payout]{}))
		awaitStatus(t, in, "17", "shared")
		want(t, "the partner's cents", balance(t, in, "partner"), 1)
	})
}
