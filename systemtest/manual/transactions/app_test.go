package transactions_test

import (
	"context"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	kinds struct {
		Account *Account
		Desk    *Desk
		Order   *Order
	}
	Account struct{ Cents int }
	Desk    struct{}
	Order   struct{ Receipt string }

	transfer struct {
		From, To string
		Cents    int
	}
	credit  struct{ Cents int }
	debit   struct{ Cents int }
	balance struct{}
	total   struct{ Accounts []string }
	buy     struct {
		Buyer, Seller string
		Cents         int
	}
	ship struct{ To string }
)

var (
	errFunds   = errors.New("not enough money")
	errAddress = errors.New("no such address")
)

func (transfer) Atomic() {}

func (c transfer) Apply(t *entity.Turn, _ *Desk) error {
	if _, err := entity.TellStep(t, c.To, credit{c.Cents}).Wait(); err != nil {
		return err
	}
	_, err := entity.TellStep(t, c.From, debit{c.Cents}).Wait()
	return err // after an error, the credit has never happened
}

func (c credit) Apply(_ *entity.Turn, a *Account) error {
	a.Cents += c.Cents
	return nil
}

func (c debit) Apply(_ *entity.Turn, a *Account) error {
	if c.Cents <= 0 || c.Cents > a.Cents {
		return errFunds
	}
	a.Cents -= c.Cents
	return nil
}

func (balance) Answer(_ *entity.Turn, a *Account) (int, error) { return a.Cents, nil }

func (total) Atomic() {}

func (c total) Answer(t *entity.Turn, _ *Desk) (sum int, _ error) {
	var steps []entity.Step[int]
	for _, id := range c.Accounts {
		steps = append(steps, entity.AskStep(t, id, balance{}))
	}
	for _, step := range steps {
		cents, err := step.Wait()
		if err != nil {
			return 0, err
		}
		sum += cents
	}
	return sum, nil
}

func (c buy) Apply(t *entity.Turn, o *Order) error {
	payment := entity.TellStep(t, t.ID(), transfer{c.Buyer, "escrow", c.Cents}).
		Undo(func() { entity.TellStep(t, t.ID(), transfer{"escrow", c.Buyer, c.Cents}) })
	if _, err := payment.Wait(); err != nil {
		return err
	}
	receipt, err := entity.CallStep(t, ship{c.Buyer}).Stays().Wait()
	if err != nil {
		return err
	}
	o.Receipt = receipt
	entity.TellStep(t, t.ID(), transfer{"escrow", c.Seller, c.Cents})
	return nil
}

func (ship) Done(*entity.Turn, *Order, string, error) {}

// shipSlowly knows only the address of ann.
func shipSlowly(_ context.Context, _ string, s ship) (string, error) {
	<-time.After(5 * time.Second)
	if s.To != "ann" {
		return "", entity.Final(errAddress)
	}
	return "shipped", nil
}

func newApp() sheaf.App[string, entity.Event, entity.State[kinds]] {
	app := entity.NewApp[kinds]("bank",
		entity.Applies[transfer](), entity.Applies[credit](), entity.Applies[debit](),
		entity.Answers[balance](), entity.Answers[total](),
		entity.Applies[buy](), entity.Calls(shipSlowly, entity.CallLimits{}),
	)
	app.Errors = append(app.Errors, errFunds, errAddress)
	return app
}
