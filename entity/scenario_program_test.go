package entity

import (
	"cmp"
	"context"
	"errors"
	"time"
)

// This file has the program of the scenarios in testdata/scenarios.

type (
	Account struct {
		Cents int
		Fee   Timer // the last one that was planned
	}
	accounts struct{ Account *Account }
)

func accountParts() []Part {
	never := func(context.Context, string, charge) (int, error) { return 0, nil } // a scenario gives the outcome
	return []Part{
		Applies[credit](), Applies[debit](), Applies[debitWhenCovered](), Applies[gift](), Applies[transfer](),
		Applies[planFee](), Applies[waiveFee](), Applies[subscribe](), Applies[topUp](), Applies[topUpAndWait](),
		Applies[nap](), Applies[stop](), Applies[buggy](), Applies[closeAccount](), Applies[pay](),
		Calls(never, CallLimits{}),
	}
}

var (
	errUncovered = errors.New("not covered")
	errStopped   = errors.New("stopped")
)

type credit struct{ Cents int }

func (c credit) Apply(_ *Turn, a *Account) error {
	a.Cents += c.Cents
	return nil
}

type debit struct{ Cents int }

func (c debit) Apply(_ *Turn, a *Account) error {
	if a.Cents < c.Cents {
		return errUncovered
	}
	a.Cents -= c.Cents
	return nil
}

// debitWhenCovered is postponed until the account has the money.
type debitWhenCovered struct{ Cents, Seconds int }

func (c debitWhenCovered) Apply(t *Turn, a *Account) error {
	if err := t.Until(a.Cents >= c.Cents, seconds(c.Seconds)); err != nil {
		return err
	}
	a.Cents -= c.Cents
	return nil
}

// gift sends a command, and does not wait for it.
type gift struct {
	To    string
	Cents int
}

func (c gift) Apply(t *Turn, a *Account) error {
	a.Cents -= c.Cents
	Send(t, c.To, credit{c.Cents})
	return nil
}

// transfer waits for another entity, from which it takes the money.
type transfer struct {
	From  string
	Cents int
}

func (c transfer) Apply(t *Turn, a *Account) error {
	if _, err := TellStep(t, c.From, debit{c.Cents}).Stays().Wait(); err != nil {
		return err
	}
	a.Cents += c.Cents
	return nil
}

// pay is a transaction, which credits another entity before it knows whether it has the money.
type pay struct {
	To    string
	Cents int
}

func (pay) Atomic() {}

func (c pay) Apply(t *Turn, a *Account) error {
	if _, err := TellStep(t, c.To, credit{c.Cents}).Wait(); err != nil {
		return err
	}
	return debit{c.Cents}.Apply(t, a)
}

// planFee sets a timer.
type planFee struct{ Cents, Seconds int }

func (c planFee) Apply(t *Turn, a *Account) error {
	a.Fee = SendAfter(t, seconds(c.Seconds), t.ID(), debit{c.Cents})
	return nil
}

// waiveFee cancels the timer with a number, or else the last one.
type waiveFee struct{ Timer Timer }

func (c waiveFee) Apply(t *Turn, a *Account) error {
	t.Cancel(cmp.Or(c.Timer, a.Fee))
	return nil
}

// subscribe begins a schedule.
type subscribe struct{ Cents, Seconds int }

func (c subscribe) Apply(t *Turn, _ *Account) error {
	return Repeat(t, "dues", Schedule{Every: seconds(c.Seconds)}, debit{c.Cents})
}

// charge is a call, whose result is the money that it has brought.
type charge struct{}

func (charge) Done(_ *Turn, a *Account, cents int, _ error) { a.Cents += cents }

type topUp struct{}

func (topUp) Apply(t *Turn, _ *Account) error {
	Call(t, charge{})
	return nil
}

type topUpAndWait struct{}

func (topUpAndWait) Apply(t *Turn, a *Account) error {
	cents, err := CallStep(t, charge{}).Undo(nil).Wait()
	a.Cents += cents
	return err
}

// nap holds its entity for a while.
type nap struct{ Seconds int }

func (c nap) Apply(t *Turn, _ *Account) error { return t.Sleep(seconds(c.Seconds)) }

// stop passes a holder, and aborts it.
type stop struct{}

func (stop) Passes() {}

func (stop) Apply(t *Turn, _ *Account) error {
	t.Abort(errStopped)
	return nil
}

// buggy is a credit that panics until a fix is deployed, so many seconds after the start.
type buggy struct{ Cents, FixedAfter int }

func (c buggy) Apply(t *Turn, a *Account) error {
	a.Cents += c.Cents
	panicBefore(t, worldStart().Add(seconds(c.FixedAfter)).UnixMilli())
	return nil
}

type closeAccount struct{}

func (closeAccount) Apply(t *Turn, _ *Account) error {
	t.Delete()
	return nil
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }
