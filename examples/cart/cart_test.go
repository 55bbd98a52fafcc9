package main

import (
	"context"
	"errors"
	"io"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestPutAllReturnsWhatItHasClaimed(t *testing.T) {
	cart := sheaftest.NewEntity[Cart](t, newApp(pay), "ann")
	cart.OnStep = func(step sheaftest.Sent) (any, error) {
		if step.To == "Product/tea" {
			return nil, errSoldOut
		}
		return 900, nil
	}
	_, did, err := sheaftest.Answer(cart, putAll{[]string{"cup", "tea"}}.Answer)

	want := []sheaftest.Sent{
		{To: "Product/cup", Command: claim{}},
		{To: "Product/tea", Command: claim{}},
		{To: "Product/cup", Command: restock{Pieces: 1}},
	}
	if !errors.Is(err, errSoldOut) || !reflect.DeepEqual(did.Steps, want) || cart.State.Cents != 0 {
		t.Errorf("got %v after %+v, and the cart %+v", err, did.Steps, cart.State)
	}
}

func TestCustomerGivesUpWhileThePaymentServiceIsDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		down := func(context.Context, string, charge) (string, error) { return "", io.ErrUnexpectedEOF }
		c, ctx := sheaftest.NewCluster(t, newApp(down), 3), t.Context()
		time.AfterFunc(10*time.Second, func() { _, _ = entity.Ask(ctx, c.Member(1), "ann", giveUp{}) })
		if _, err := entity.Ask(ctx, c.Member(0), "ann", checkOut{"visa"}); !errors.Is(err, errGaveUp) {
			t.Errorf("got %v, want %v", err, errGaveUp)
		}
		<-time.After(time.Second)
	})
}

func TestPutReturnsAPieceThatIsTooDear(t *testing.T) {
	cart := sheaftest.NewEntity[Cart](t, newApp(pay), "ann")
	cart.OnStep = func(sheaftest.Sent) (any, error) { return mostCents + 1, nil }
	_, did, err := sheaftest.Answer(cart, put{"gold"}.Answer)
	if !errors.Is(err, errTooDear) || len(did.Steps) != 2 || did.Steps[1].Command != (restock{Pieces: 1}) {
		t.Errorf("got %v after %+v", err, did.Steps)
	}
}

func TestCheckOutVoidsOnlyAChargeInDoubt(t *testing.T) {
	for failure, steps := range map[error]int{errDeclined: 1, entity.ErrTimeout: 2, entity.ErrGaveUp: 2} {
		cart := sheaftest.NewEntity[Cart](t, newApp(pay), "ann")
		cart.OnStep = func(step sheaftest.Sent) (any, error) {
			if _, is := step.Command.(charge); is {
				return nil, failure
			}
			return true, nil
		}
		_, did, err := sheaftest.Answer(cart, checkOut{"visa"}.Answer)
		if !errors.Is(err, failure) || errors.Is(err, entity.ErrInDoubt) || len(did.Steps) != steps {
			t.Errorf("for %v: got %v after %+v", failure, err, did.Steps)
		}
	}
}
