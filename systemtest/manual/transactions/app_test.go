//go:build slow

package transactions_test

import (
	"context"
	"errors"
	"sync"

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
		Card, Seller string
		Cents        int
	}
	charge struct {
		Card  string
		Cents int
	}
	void struct{ Charge string }
)

var errFunds = errors.New("not enough money")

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
	receipt, err := entity.CallStep(t, charge{c.Card, c.Cents}).
		Undo(func() { entity.CallStep(t, void{t.CallID()}) }).
		Wait()
	if err != nil {
		return err
	}
	o.Receipt = receipt
	desk := t.ID() // of another kind, and so another entity
	_, err = entity.TellStep(t, desk, transfer{"shop", c.Seller, c.Cents}).Wait()
	return err // after an error, Sheaf voids the charge
}

func (charge) Done(*entity.Turn, *Order, string, error) {}
func (void) Done(*entity.Turn, *Order, bool, error)     {}

// cards is a payment service. A void also works before its charge.
type cards struct {
	mu    sync.Mutex
	cents map[string]int // by the id of the charge
}

func (c *cards) charge(_ context.Context, id string, r charge) (string, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, isKnown := c.cents[id]; !isKnown {
		c.cents[id] = r.Cents
	}
	return "paid", nil
}

func (c *cards) void(_ context.Context, _ string, r void) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cents[r.Charge] = 0
	return true, nil
}

func (c *cards) charged() (sum int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cents := range c.cents {
		sum += cents
	}
	return sum
}

func newApp() (sheaf.App[string, entity.Event, entity.State[kinds]], *cards) {
	service := &cards{cents: map[string]int{}}
	app := entity.NewApp[kinds]("bank",
		entity.Applies[transfer](), entity.Applies[credit](), entity.Applies[debit](),
		entity.Answers[balance](), entity.Answers[total](), entity.Applies[buy](),
		entity.Calls(service.charge, entity.CallLimits{}), entity.Calls(service.void, entity.CallLimits{}),
	)
	app.Errors = append(app.Errors, errFunds)
	return app, service
}
