//go:build slow

package entity_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// The releases of this file declare the question checkout and its part settle anew, with other replies.
type (
	CheckingOut[R any, Next laterQuestion[R]] struct{}
	Settling[R any]                           struct{}

	billV1 struct{ Number, Cents int }
	billV2 struct{ Number, Total int }
)

type laterQuestion[R any] interface {
	entity.Question[Account, R]
	entity.LaterPart[Account]
}

func (Settling[R]) Failed(*entity.Turn, *Account, error) {}

func (CheckingOut[R, Next]) Answer(t *entity.Turn, _ *Account) (R, error) {
	return entity.Continue[Account, R](t, *new(Next))
}

func (Settling[R]) Answer(t *entity.Turn, a *Account) (reply R, _ error) {
	switch bill := any(&reply).(type) {
	case *billV1:
		*bill = billV1{1, a.Cents}
	case *billV2:
		*bill = billV2{1, a.Cents}
	}
	return reply, t.Until(a.Cents > 0, time.Hour)
}

// till is such a release. Its function asks for the bill with an id, and its act "buy" does so in a step.
type till struct {
	app bankApp
	ask func(*branch) string
}

func tillOf[Q entity.Question[Account, R], R any](version int, parts ...entity.Part) till {
	buy := func(t *entity.Turn) error {
		_, err := entity.AskStep[Account, R](t, "a", *new(Q)).Stays().Wait()
		return err
	}
	ask := func(b *branch) string {
		ctx, cancel := context.WithTimeout(b.t.Context(), 3*time.Second)
		defer cancel()
		return fmt.Sprint(entity.AskOnce[Account, R](ctx, b.in, sheaf.Once{ID: "1"}, "a", *new(Q)))
	}
	return till{buying(version, buy, append(parts, entity.Answers[Q](), entity.Applies[credit]())...), ask}
}

func firstTill() till {
	type settle struct{ Settling[billV1] }
	type checkout struct{ CheckingOut[billV1, settle] }
	return tillOf[checkout](1, entity.Answers[settle]())
}

func tillWithAnotherBill() till {
	type settle struct{ Settling[billV2] }
	type checkout struct{ CheckingOut[billV2, settle] }
	return tillOf[checkout](2, entity.Answers[settle]())
}

func tillThatKeepsTheOldPart() till {
	type settle struct{ Settling[billV1] }
	type settleAnew struct{ Settling[billV2] }
	type checkout struct {
		CheckingOut[billV2, settleAnew]
	}
	return tillOf[checkout](2, entity.Answers[settle](), entity.Answers[settleAnew]())
}

func TestReleaseMustGiveAWaitingPartTheReplyOfItsQuestion(t *testing.T) {
	for _, waiter := range []string{"caller", "step"} {
		t.Run(waiter, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(firstTill().app)
				if waiter == "caller" {
					firstTill().ask(b)
				} else {
					b.giveUpOn("cart", act{Name: "buy"})
				}
				next := tillThatKeepsTheOldPart()
				checked := b.check(next.app)
				must(t, b.in.Close(t.Context()))
				opened := b.tryOpen(next.app)
				for _, err := range []error{checked, opened} {
					wantIn(t, "the refusal", fmt.Sprint(err), "Account/a", "settle", "checkout", "billV2")
				}
				if opened != nil {
					next = tillWithAnotherBill()
					b.open(next.app)
				}

				time.AfterFunc(time.Second, func() { _ = b.try(crediting(7)) })
				want(t, "the bill", next.ask(b), "{1 7} <nil>")
				pass(time.Second)
				if waiter == "step" {
					b.wantResults("cart", "bought with version 2")
				}
			})
		})
	}
}
