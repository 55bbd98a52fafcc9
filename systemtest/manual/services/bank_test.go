//go:build slow

package services_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type kinds struct {
	Account  *Account
	Transfer *Transfer
}

type Account struct {
	Cents int
	Mail  string
}

var errFunds = errors.New("not enough money")

type move struct{ Cents int }

func (c move) Apply(_ *entity.Turn, a *Account) error {
	a.Cents += c.Cents
	if a.Cents < 0 {
		return errFunds // rolls the change back
	}
	return nil
}

type invite struct{ Address string }

func (c invite) Apply(t *entity.Turn, _ *Account) error {
	entity.Call(t, mail{To: c.Address})
	return nil
}

type mail struct{ To string }

func (mail) Done(_ *entity.Turn, a *Account, receipt string, err error) {
	if err != nil {
		a.Mail = "failed: " + err.Error()
		return
	}
	a.Mail = receipt
}

type mailer func(ctx context.Context, callID string, m mail) (string, error)

func fakeMail(_ context.Context, _ string, m mail) (string, error) {
	return "sent to " + m.To, nil
}

type subscribe struct{}

func (subscribe) Apply(t *entity.Turn, _ *Account) error {
	monthly := entity.Schedule{Cron: "0 0 15 * *", Zone: "Europe/Berlin"}
	return entity.Repeat(t, "fee", monthly, move{Cents: -300})
}

type Transfer struct {
	Saga     saga.State
	From, To string
	Cents    int
}

func debit(t Transfer) entity.Event  { return entity.Telling(t.From, move{-t.Cents}) }
func refund(t Transfer) entity.Event { return entity.Telling(t.From, move{t.Cents}) }
func credit(t Transfer) entity.Event { return entity.Telling(t.To, move{t.Cents}) }

func newApp(send mailer) sheaf.App[string, entity.Event, entity.State[kinds]] {
	transfers := saga.New(time.Hour,
		saga.Tell("debit", debit, refund),
		saga.Tell("credit", credit, nil),
	)
	app := entity.NewApp[kinds]("bank",
		entity.Applies[move](),
		entity.Applies[invite](),
		entity.Applies[subscribe](),
		entity.Calls(send, entity.CallLimits{Rate: 100}),
		transfers,
	)
	app.Errors = append(app.Errors, errFunds)
	app.Version = 1
	app.Reversible = true
	return app
}

func open(ctx context.Context, dir string, send mailer) (*entity.Instance[kinds], error) {
	return sheaf.Open(ctx, sheaf.Config{State: backend.Disk(dir)}, newApp(send))
}

func withBank(use func(context.Context, *entity.Instance[kinds])) {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "bank")
	must(err)
	in, err := open(ctx, dir, fakeMail)
	must(err)
	use(ctx, in)
	must(in.Close(ctx))
	must(os.RemoveAll(dir))
}

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func Example_entity() {
	withBank(func(ctx context.Context, in *entity.Instance[kinds]) {
		must(entity.Tell(ctx, in, "ann", move{Cents: 500}))
		err := entity.Tell(ctx, in, "ann", move{Cents: -800})
		fmt.Println("rejected:", errors.Is(err, errFunds))

		ann, err := entity.Get[Account](ctx, in, "ann")
		must(err)
		fmt.Println("balance:", ann.Cents)
	})
	// Output:
	// rejected: true
	// balance: 500
}

func Example_call() {
	withBank(func(ctx context.Context, in *entity.Instance[kinds]) {
		must(entity.Tell(ctx, in, "ann", invite{Address: "ann@example.com"}))
		ann, err := entity.Await(ctx, in, "ann", func(a *Account) bool { return a.Mail != "" })
		must(err)
		fmt.Println(ann.Mail)
	})
	// Output: sent to ann@example.com
}

func Example_saga() {
	withBank(func(ctx context.Context, in *entity.Instance[kinds]) {
		must(entity.Tell(ctx, in, "ann", move{Cents: 500}))
		start := saga.Start[Transfer]{Input: Transfer{From: "ann", To: "bob", Cents: 300}}
		for _, id := range []string{"first", "second"} {
			must(entity.Tell(ctx, in, id, start))
			_, err := saga.Result[Transfer](ctx, in, id)
			fmt.Println(id, "done:", err == nil, "lacks money:", errors.Is(err, errFunds))
		}
	})
	// Output:
	// first done: true lacks money: false
	// second done: false lacks money: true
}

func TestMonthlyFeeSurvivesACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // the clock starts on 1 January 2000
		c := sheaftest.NewCluster(t, newApp(fakeMail), 3)
		c.Send(entity.Telling("ann", move{Cents: 1000}), entity.Telling("ann", subscribe{}))
		c.Crash(0)
		c.Skip(60 * 24 * time.Hour)
		if got := c.States()["Account/ann"].Of.Account.Cents; got != 400 {
			t.Errorf("ann has %d cents after two fees, want 400", got)
		}
	})
}

func Example_retry() {
	withBank(func(ctx context.Context, in *entity.Instance[kinds]) {
		once := sheaf.Once{ID: "deposit-17", Keep: time.Hour}
		must(entity.TellOnce(ctx, in, once, "ann", move{Cents: 500}))
		must(entity.TellOnce(ctx, in, once, "ann", move{Cents: 500})) // a retry
		ann, err := entity.Get[Account](ctx, in, "ann")
		must(err)
		fmt.Println("balance:", ann.Cents)
	})
	// Output: balance: 500
}
