//go:build slow

package sheaftest_test

import (
	"context"
	"fmt"
	"maps"
	"path"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type (
	purses struct {
		Wallet *Wallet
		Gift   *Gift
		Loan   *Loan
	}
	pursesApp = sheaf.App[string, entity.Event, entity.State[purses]]
	Wallet    struct{ Cents int }
	Gift      struct{ Saga saga.State }
	Loan      struct{ Saga saga.State }

	topUp  struct{ Cents int }
	payOut struct{ Cents int }
	// payOutRashly has no undoings.
	payOutRashly struct{ Cents int }
	// relay sends a command whose method panics.
	relay  struct{}
	broken struct{}
	// nap holds a wallet.
	nap struct{}

	wire struct {
		entity.Returns[string]
		Payment uuid.UUID
		Cents   int
	}
	recall struct {
		entity.Returns[string]
		Payment uuid.UUID
	}
)

const wireFee = 10

func (c topUp) Apply(_ *entity.Turn, w *Wallet) error { w.Cents += c.Cents; return nil }

func (c payOut) Apply(t *entity.Turn, w *Wallet) error {
	w.Cents -= c.Cents + wireFee
	_, err := entity.TellStep(t, "fees", topUp{wireFee}).
		Undo(func() { entity.TellStep(t, "fees", topUp{-wireFee}) }).
		Wait()
	if err != nil {
		return err
	}
	payment := entity.Remember(t, uuid.New())
	_, err = entity.CallStep(t, wire{Payment: payment, Cents: c.Cents}).
		Undo(func() { entity.CallStep(t, recall{Payment: payment}) }).
		Within(time.Hour).
		Wait()
	return err
}

func (c payOutRashly) Apply(t *entity.Turn, w *Wallet) error {
	w.Cents -= c.Cents + wireFee
	if _, err := entity.TellStep(t, "fees", topUp{wireFee}).Stays().Wait(); err != nil {
		return err
	}
	_, err := entity.CallStep(t, wire{Cents: c.Cents}).Stays().Within(time.Hour).Wait()
	return err
}

func (relay) Apply(t *entity.Turn, _ *Wallet) error { entity.Send(t, "bob", broken{}); return nil }
func (broken) Apply(*entity.Turn, *Wallet) error    { panic("a nil map") }

func (nap) Apply(t *entity.Turn, _ *Wallet) error { return t.Sleep(20 * time.Second) }

// fakeBank pays once for each id, unless it is forgetful.
type fakeBank struct {
	forgetful bool

	mu       sync.Mutex // guards the fields below
	seen     map[string]bool
	payments map[string]int
}

func newFakeBank() *fakeBank { return &fakeBank{seen: map[string]bool{}, payments: map[string]int{}} }

func (b *fakeBank) pay(id, payment string, cents int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.seen[id] || b.forgetful {
		b.payments[payment] += cents
	}
	b.seen[id] = true
}

func (b *fakeBank) void(payment string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.payments, payment)
}

func (b *fakeBank) paid() (cents int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.payments {
		cents += c
	}
	return cents
}

func payouts(b *fakeBank) pursesApp {
	debit := func(Gift) entity.Event { return entity.Telling("ann", topUp{-50}) }
	refund := func(Gift) entity.Event { return entity.Telling("ann", topUp{50}) }
	give := func(_ context.Context, id string, _ *Gift) error { b.pay(id, id, 50); return nil }
	decline := func(context.Context, string, *Loan) error { return entity.Final(errFunds) }
	lend := func(_ context.Context, id string, _ *Loan) error { b.pay(id, id, 70); return nil }
	reclaim := func(_ context.Context, _, undoneID string, _ Loan) error { b.void(undoneID); return nil }
	fee := func(cents int) func(Loan) entity.Event {
		return func(Loan) entity.Event { return entity.Telling("ann", topUp{cents}) }
	}
	takeBack := func(_ context.Context, _, undoneID string, _ Gift) error { b.void(undoneID); return nil }
	return entity.NewApp[purses]("payouts",
		entity.Applies[topUp](), entity.Applies[payOut](), entity.Applies[payOutRashly](),
		entity.Applies[relay](), entity.Applies[broken](), entity.Applies[nap](),
		entity.Calls(func(_ context.Context, id string, w wire) (string, error) {
			b.pay(id, w.Payment.String(), w.Cents)
			return "paid", nil
		}, entity.CallLimits{}),
		entity.Calls(func(_ context.Context, _ string, r recall) (string, error) {
			b.void(r.Payment.String())
			return "void", nil
		}, entity.CallLimits{}),
		saga.New(time.Hour,
			saga.Tell("debit", debit, refund),
			saga.Call("give", give, takeBack, entity.CallLimits{GiveUpAfter: 24 * time.Hour})),
		saga.New(time.Hour,
			saga.Tell("fee", fee(-1), fee(1)),
			saga.Tell("tax", fee(-2), fee(2)),
			saga.Call("lend", lend, reclaim, entity.CallLimits{}),
			saga.Call("rate", decline, nil, entity.CallLimits{})),
	)
}

func centsIn(states map[string]entity.State[purses]) (cents int) {
	for _, s := range states {
		if s.Of.Wallet != nil {
			cents += s.Of.Wallet.Cents
		}
	}
	return cents
}

func TestMoneyAddsUp(t *testing.T) {
	sheaftest.EachFault(t, func(t *testing.T) {
		bank := newFakeBank()
		c := sheaftest.NewCluster(t, payouts(bank), 1)
		c.Send(entity.Telling("ann", topUp{500}), entity.Telling("ann", payOut{200}))
		c.Skip(time.Minute)
		if sum := centsIn(c.States()) + bank.paid(); sum != 500 {
			t.Errorf("the wallets and the bank have %d cents, want 500", sum)
		}
	})
}

func TestEachFaultMeetsEveryPath(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		command   entity.Event
		forgetful bool
		busy      bool // the receiver of the first step
		opts      []sheaftest.Option
		want      map[string]string // by the run: the cents in the wallets, and at the bank
	}{
		"careful": {command: entity.Telling("ann", payOut{200}), want: map[string]string{
			"careful": "300 200", "calls_twice": "300 200", "Wallet.topUp_1_fails": "500 0",
			"*.wire_1_fails": "500 0", "*.wire_1_times_out": "500 0",
		}},
		"rash": {command: entity.Telling("ann", payOutRashly{200}), forgetful: true, want: map[string]string{
			"rash": "300 200", "calls_twice": "300 400", "Wallet.topUp_1_fails": "500 0",
			"*.wire_1_fails": "510 0", "*.wire_1_times_out": "300 400", // it is asked again, and this bank pays again
		}},
		"saga": {command: entity.Telling("1", saga.Start[Gift]{}), want: map[string]string{
			"saga": "450 50", "calls_twice": "450 50", "Wallet.topUp_1_fails": "500 0",
			"Gift.give_1_fails": "500 0", "Gift.give_1_times_out": "500 0",
		}},
		"undone": {command: entity.Telling("1", saga.Start[Loan]{}), want: map[string]string{
			"undone": "500 0", "calls_twice": "500 0", "Wallet.topUp_1_fails": "500 0", "Wallet.topUp_2_fails": "500 0",
			"Loan.lend_1_fails": "500 0", "Loan.rate_1_fails": "500 0",
		}},
		"busy": {command: entity.Telling("ann", payOut{200}), busy: true, want: map[string]string{
			"busy": "300 200", "calls_twice": "300 200", "Wallet.topUp_1_fails": "500 0",
			"*.wire_1_fails": "500 0", "*.wire_1_times_out": "500 0",
		}},
		"few": {
			command: entity.Telling("ann", payOut{200}), opts: []sheaftest.Option{sheaftest.Runs(1)},
			want: map[string]string{"few": "300 200", "calls_twice": "300 200"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := map[string]string{}
			sheaftest.EachFault(t, func(t *testing.T) {
				bank := newFakeBank()
				bank.forgetful = c.forgetful
				cluster := sheaftest.NewCluster(t, payouts(bank), 1)
				if c.busy {
					cluster.Send(entity.Telling("fees", nap{}))
					cluster.Skip(time.Second)
				}
				cluster.Send(entity.Telling("ann", topUp{500}), c.command)
				cluster.Skip(30 * time.Second)
				got[path.Base(t.Name())] = fmt.Sprint(centsIn(cluster.States()), bank.paid())
			}, c.opts...)
			if !maps.Equal(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestPanicFailsATestOnlyOnRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, payouts(newFakeBank()), 1)
		c.Send(entity.Telling("ann", relay{}))
		c.Skip(time.Hour)
		if err := c.CheckPanics(); err != nil {
			t.Errorf("the test would fail without FailOnPanic: %v", err)
		}

		c.FailOnPanic()
		got := fmt.Sprint(c.CheckPanics())
		if !strings.HasPrefix(got, `Wallet.broken of "Wallet/bob": it panicked at faults_test.go:`) ||
			strings.Count(got, "a nil map") != 1 {
			t.Errorf("got %q, want the panic once, with its place", got)
		}
	})
}
