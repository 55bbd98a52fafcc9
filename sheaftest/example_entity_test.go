//go:build slow

package sheaftest_test

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type (
	kinds struct{ Account *Account }
	// Account pays a fee to the bank on the first day of each month.
	Account struct {
		Cents int
		Fee   entity.Timer
		Paid  []time.Time
		Mails []time.Time // when each call has ended
	}

	open     struct{ Cents int }
	fee      struct{}
	credit   struct{ Cents int }
	withdraw struct{ Cents int }
	leave    struct{}
	mail     struct{ Text string }
)

const feeCents = 300

var (
	errFunds = errors.New("not enough money")
	receipts = sheaf.NewOutput[int]("receipts")
)

func (c open) Apply(t *entity.Turn, a *Account) error {
	a.Cents = c.Cents
	a.planFee(t)
	return nil
}

func (a *Account) planFee(t *entity.Turn) {
	year, month, _ := t.Now().Date()
	a.Fee = entity.SendAfter(t, time.Date(year, month+1, 1, 0, 0, 0, 0, time.UTC).Sub(t.Now()), t.ID(), fee{})
}

func (fee) Apply(t *entity.Turn, a *Account) error {
	a.Cents -= feeCents
	a.Paid = append(a.Paid, t.Now())
	entity.Send(t, "bank", credit{feeCents})
	entity.Call(t, mail{"fee"})
	entity.Emit(t, receipts, feeCents)
	a.planFee(t)
	if a.Cents < 0 {
		return errFunds
	}
	return nil
}

func (c credit) Apply(_ *entity.Turn, a *Account) error { a.Cents += c.Cents; return nil }

func (c withdraw) Answer(_ *entity.Turn, a *Account) (int, error) {
	a.Cents -= c.Cents
	if a.Cents < 0 {
		return 0, errFunds
	}
	return a.Cents, nil
}

func (leave) Apply(t *entity.Turn, a *Account) error {
	t.Cancel(a.Fee)
	t.Delete()
	return nil
}

func (mail) Done(t *entity.Turn, a *Account, _ bool, _ error) { a.Mails = append(a.Mails, t.Now()) }

func fakeMail(context.Context, string, mail) (bool, error) { return true, nil }

type bankApp = sheaf.App[string, entity.Event, entity.State[kinds]]

func bankParts(send func(context.Context, string, mail) (bool, error), limits entity.CallLimits) []entity.Part {
	return []entity.Part{
		entity.Applies[open](), entity.Applies[fee](), entity.Applies[credit](), entity.Answers[withdraw](),
		entity.Applies[leave](), entity.Applies[later](), entity.Calls(send, limits),
	}
}

func bank(send func(context.Context, string, mail) (bool, error)) bankApp {
	app := entity.NewApp[kinds]("bank", bankParts(send, entity.CallLimits{})...)
	app.Outputs = []sheaf.Outlet{receipts.To(&sheaftest.Sink[int]{})}
	return app
}

func TestFeeGoesToTheBank(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ann := sheaftest.NewEntity[Account](t, bank(fakeMail), "ann")
		ann.State.Cents = 1000
		did, err := ann.Run(fee{}.Apply)
		want := []sheaftest.Sent{
			{To: "Account/bank", Command: credit{300}},
			{To: "Account/ann", Command: fee{}, After: 31 * 24 * time.Hour},
		}
		if err != nil || ann.State.Cents != 700 || !slices.Equal(did.Sent, want) {
			t.Errorf("got %+v, %+v and %v", ann.State, did, err)
		}
		if !reflect.DeepEqual(did.Called, []any{mail{"fee"}}) {
			t.Errorf("got the calls %v, want one mail", did.Called)
		}
	})
}

func TestFeesEndWithTheMoney(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, bank(fakeMail), 3)
		c.Send(entity.Telling("ann", open{Cents: 1000}))
		c.Skip(366 * 24 * time.Hour)
		if got := c.States()["Account/bank"].Of.Account.Cents; got != 900 {
			t.Errorf("the bank has %d cents, want 900", got)
		}
		if got := c.Rejected(); len(got) != 1 || !errors.Is(got[0].Err, errFunds) {
			t.Errorf("got the rejections %v, want the fourth fee", got)
		}
	})
}
