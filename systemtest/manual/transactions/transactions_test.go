package transactions_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// bank is a cluster of three members, in which ann and bob have 100 cents each.
type bank struct {
	*entity.Instance[kinds]
	t *testing.T
}

func withBank(t *testing.T, test func(*testing.T, bank)) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, newApp(), 3)
		c.Send(entity.Telling("ann", credit{100}), entity.Telling("bob", credit{100}))
		c.States()
		test(t, bank{c.Member(0), t})
	})
}

func (b bank) wantCents(balances map[string]int) {
	b.t.Helper()
	for id, want := range balances {
		if got, err := entity.Ask(b.t.Context(), b.Instance, id, balance{}); err != nil || got != want {
			b.t.Errorf("%s has %d cents (%v), want %d", id, got, err, want)
		}
	}
}

func TestRefusedDebitRollsTheCreditBack(t *testing.T) {
	withBank(t, func(t *testing.T, b bank) {
		if err := entity.Tell(t.Context(), b.Instance, "1", transfer{"ann", "bob", 101}); !errors.Is(err, errFunds) {
			t.Errorf("got %v, want %v", err, errFunds)
		}
		b.wantCents(map[string]int{"ann": 100, "bob": 100})
	})
}

func TestTotalIsExactBesideOppositeTransfers(t *testing.T) {
	withBank(t, func(t *testing.T, b bank) {
		var callers sync.WaitGroup
		for n := range 6 {
			c := transfer{"ann", "bob", 10}
			if n%2 == 1 {
				c = transfer{"bob", "ann", 1}
			}
			callers.Go(func() {
				if err := entity.Tell(t.Context(), b.Instance, fmt.Sprint(n), c); err != nil {
					t.Error(err)
				}
				sum, err := entity.Ask(t.Context(), b.Instance, fmt.Sprint(n), total{[]string{"ann", "bob"}})
				if err != nil || sum != 200 {
					t.Errorf("got the total %d (%v), want 200", sum, err)
				}
			})
		}
		callers.Wait()
		b.wantCents(map[string]int{"ann": 73, "bob": 127})
	})
}

func TestSellerIsPaidOnlyForWhatIsShipped(t *testing.T) {
	withBank(t, func(t *testing.T, b bank) {
		if err := entity.Tell(t.Context(), b.Instance, "1", buy{"ann", "eve", 30}); err != nil {
			t.Error(err)
		}
		if err := entity.Tell(t.Context(), b.Instance, "2", buy{"bob", "eve", 30}); !errors.Is(err, errAddress) {
			t.Errorf("got %v, want %v", err, errAddress)
		}
		b.wantCents(map[string]int{"ann": 70, "bob": 100, "eve": 30, "escrow": 0})
	})
}
