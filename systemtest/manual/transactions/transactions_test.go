//go:build slow

package transactions_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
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
		app, _ := newApp()
		c := sheaftest.NewCluster(t, app, 3)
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

func TestSellerGetsWhatTheCardIsCharged(t *testing.T) {
	sheaftest.EachFault(t, func(t *testing.T) {
		app, service := newApp()
		c := sheaftest.NewCluster(t, app, 1)
		c.Send(entity.Telling("shop", credit{100}), entity.Telling("1", buy{"visa", "eve", 30}))
		c.Skip(time.Minute)

		paid := service.charged()
		if !strings.Contains(t.Name(), "fails") && !strings.Contains(t.Name(), "times_out") && paid != 30 {
			t.Errorf("the card is charged %d cents, want 30", paid)
		}
		bank{c.Member(0), t}.wantCents(map[string]int{"shop": 100 - paid, "eve": paid})
	})
}

// The reply of a reader leaves together with the release of its drafts.
func TestStoreInMemoryClosesRightAfterATransaction(t *testing.T) {
	for range 30 {
		synctest.Test(t, func(t *testing.T) {
			app, _ := newApp()
			in, err := sheaf.Open(t.Context(), sheaf.Config{}, app)
			if err != nil {
				t.Fatal(err)
			}
			_, err = entity.Ask(t.Context(), in, "1", total{[]string{"ann", "bob"}})
			if err := errors.Join(err, in.Close(t.Context())); err != nil {
				t.Error(err)
			}
		})
	}
}
