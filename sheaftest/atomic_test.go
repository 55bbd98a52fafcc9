//go:build slow

package sheaftest_test

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// split pays two wallets. It waits for neither, and has no undoing.
type split struct{ Cents int }

func (split) Atomic() {}

func (c split) Apply(t *entity.Turn, w *Wallet) error {
	w.Cents -= 2 * c.Cents
	entity.TellStep(t, "bob", topUp(c))
	entity.TellStep(t, "eve", topUp(c))
	return nil
}

func splitting() pursesApp {
	return entity.NewApp[purses]("splits", entity.Applies[topUp](), entity.Applies[split]())
}

func TestEachFaultFailsEachStepOfATransaction(t *testing.T) {
	var mu sync.Mutex
	var failed []string
	t.Run("split", func(t *testing.T) {
		sheaftest.EachFault(t, func(t *testing.T) {
			c := sheaftest.NewCluster(t, splitting(), 1)
			c.Send(entity.Telling("ann", topUp{500}), entity.Telling("ann", split{200}))
			states := c.States()
			if sum := centsIn(states); sum != 500 {
				t.Errorf("the wallets have %d cents, want 500", sum)
			}
			if len(states) == 1 {
				mu.Lock()
				defer mu.Unlock()
				failed = append(failed, t.Name()[strings.LastIndex(t.Name(), "/")+1:])
			}
		})
	})
	slices.Sort(failed)
	if want := []string{"Wallet.topUp_1_fails", "Wallet.topUp_2_fails"}; !slices.Equal(failed, want) {
		t.Errorf("nobody was paid in the runs %q, want %q", failed, want)
	}
}

func TestAtomicMethodRunsByTheRulesOfATransaction(t *testing.T) {
	ann := sheaftest.NewEntity[Wallet](t, splitting(), "ann")
	ann.OnStep = func(step sheaftest.Sent) (any, error) {
		if step.To == "Wallet/eve" {
			return nil, errFunds
		}
		return nil, nil
	}
	effects, err := ann.Run(split{200}.Apply)
	if !errors.Is(err, errFunds) || ann.State.Cents != 0 || len(effects.Steps) != 2 {
		t.Errorf("got %v, %d cents and the steps %v, want a refusal after two steps", err, ann.State.Cents, effects.Steps)
	}
}
