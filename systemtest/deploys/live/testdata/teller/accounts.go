package main

import (
	"errors"
	"strconv"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// An Amount has euros in release 1, and cents in release 2.
type (
	kinds struct {
		Account *Account
		Teller  *Teller
	}
	Account struct{ Amount int }
	Teller  struct{ Transfers int }

	open     struct{ Euros int }
	transfer struct{ From, To, Euros int }
	audit    struct{ Accounts int }

	book    struct{ Amount int }
	inquire struct{}

	balances struct{ Cents []int }
)

var errPoor = errors.New("the account has too little")

func centsPerUnit() int {
	if release == "1" {
		return 100
	}
	return 1
}

func amountOf(euros int) int { return 100 * euros / centsPerUnit() }

func (c open) Apply(_ *entity.Turn, a *Account) error {
	a.Amount = amountOf(c.Euros)
	return nil
}

func (transfer) Atomic() {}

// Apply credits first, so each refusal has something to roll back.
func (c transfer) Apply(t *entity.Turn, teller *Teller) error {
	if _, err := entity.TellStep(t, strconv.Itoa(c.To), book{amountOf(c.Euros)}).Wait(); err != nil {
		return err
	}
	teller.Transfers++
	_, err := entity.TellStep(t, strconv.Itoa(c.From), book{-amountOf(c.Euros)}).Wait()
	return err
}

func (c book) Apply(_ *entity.Turn, a *Account) error {
	if a.Amount+c.Amount < 0 {
		return errPoor
	}
	a.Amount += c.Amount
	return nil
}

func (audit) Atomic() {}

func (c audit) Answer(t *entity.Turn, _ *Teller) (all balances, _ error) {
	var steps []entity.Step[int]
	for id := range c.Accounts {
		steps = append(steps, entity.AskStep(t, strconv.Itoa(id), inquire{}))
	}
	for _, step := range steps {
		cents, err := step.Wait()
		if err != nil {
			return balances{}, err
		}
		all.Cents = append(all.Cents, cents)
	}
	return all, nil
}

func (inquire) Answer(_ *entity.Turn, a *Account) (int, error) { return a.Amount * centsPerUnit(), nil }

func newApp() sheaf.App[string, entity.Event, entity.State[kinds]] {
	version := 1
	parts := []entity.Part{
		entity.Applies[open](), entity.Applies[transfer](), entity.Applies[book](),
		entity.Answers[audit](), entity.Answers[inquire](),
	}
	if release == "2" {
		version = 2
		parts = append(parts,
			entity.MigrateFrom[Account](1, func(a Account) Account { return Account{100 * a.Amount} }),
			entity.MigrateFrom[book](1, func(c book) book { return book{100 * c.Amount} }))
	}
	app := entity.NewApp[kinds]("teller", parts...)
	app.Version = version
	app.DeadLetter = func(sheaf.Rejected[entity.Event]) {} // or Close reports refusals whose callers have left
	return app
}
