package saga_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

type kinds struct {
	Account  *Account
	Transfer *Transfer
	Job      *Job
	Project  *Project
}

type (
	Account struct {
		Open  bool
		Cents int
	}
	Transfer struct {
		Saga     saga.State
		From, To string
		Cents    int
	}
	open struct{ Cents int }
	move struct{ Cents int }
)

var (
	errUnknown = errors.New("there is no such account")
	errFunds   = errors.New("not enough money")
)

func (c open) Apply(_ *entity.Turn, a *Account) error {
	a.Open = true
	a.Cents += c.Cents
	return nil
}

func (c move) Apply(_ *entity.Turn, a *Account) error {
	a.Cents += c.Cents
	switch {
	case !a.Open:
		return errUnknown
	case a.Cents < 0:
		return errFunds
	}
	return nil
}

func debit(t Transfer) entity.Event  { return entity.Telling(t.From, move{-t.Cents}) }
func refund(t Transfer) entity.Event { return entity.Telling(t.From, move{t.Cents}) }
func credit(t Transfer) entity.Event { return entity.Telling(t.To, move{t.Cents}) }

func newWallet(more ...entity.Part) sheaf.App[string, entity.Event, entity.State[kinds]] {
	transfers := saga.New(time.Hour,
		saga.Tell("debit", debit, refund),
		saga.Tell("credit", credit, nil),
	)
	app := entity.NewApp[kinds]("wallet", append(more, transfers, entity.Applies[open](), entity.Applies[move]())...)
	app.Errors = []error{errUnknown, errFunds}
	return app
}

// A transfer takes money from one account, and gives it back if the other refuses it.
func Example() {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{}, newWallet())
	orExit(err)
	orExit(entity.Tell(ctx, in, "ann", open{500}))
	orExit(entity.Tell(ctx, in, "bob", open{}))

	for i, to := range []string{"bob", "nobody", "bob", "bob"} {
		id := fmt.Sprint(i)
		orExit(entity.Tell(ctx, in, id, saga.Start[Transfer]{Input: Transfer{From: "ann", To: to, Cents: 200}}))
		_, err := saga.Result[Transfer](ctx, in, id)
		fmt.Println(err, errors.Is(err, errFunds))
	}

	ann, err := entity.Get[Account](ctx, in, "ann")
	orExit(err)
	fmt.Println("ann has", ann.Cents)
	orExit(in.Close(ctx))
	// Output:
	// <nil> false
	// the saga was undone: step credit: there is no such account false
	// <nil> false
	// the saga was undone: step debit: not enough money true
	// ann has 100
}

func orExit(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
