//go:build slow

package sheaftest_test

import (
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// stocked is the good app, but a sale also counts for its goods, and one without tags counts for nobody.
func stocked(update func(*sheaf.Turn, *shop, sale) error) shops {
	return changed(func(a *shops) {
		a.KeyOf = nil
		a.KeysOf = func(keys []string, s sale) []string {
			if len(s.Tags) == 0 {
				return keys
			}
			return append(keys, s.Shop, "goods "+s.Goods)
		}
		if update != nil {
			a.Update = update
		}
	})
}

func TestAppWithSeveralKeysIsSimulated(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	if testing.Short() {
		t.Skip("more than ten simulations")
	}
	app := stocked(nil)
	sheaftest.Laws(t, app, sell)
	sheaftest.Simulate(t, app, sales(1000))
	sheaftest.Simulate(t, app, sales(500), sheaftest.Members(3), sheaftest.Runs(3))
}

// An update that treats its keys differently gets the right one.
func TestSimulationNamesTheKey(t *testing.T) {
	app := stocked(func(turn *sheaf.Turn, s *shop, e sale) error {
		if s.Amount += e.Amount; strings.HasPrefix(sheaf.KeyOf[string](turn), "goods ") {
			s.Sales++
		}
		return nil
	})
	sheaftest.Laws(t, app, sell)
	sheaftest.Simulate(t, app, sales(500), sheaftest.Runs(3))
}

// Two states that keep the same slice of an event must not change it.
func TestStatesThatShareAnEventAreCaught(t *testing.T) {
	app := stocked(func(_ *sheaf.Turn, s *shop, e sale) error {
		if s.Last == nil {
			s.Last = e.Tags
		}
		s.Last[0] += "+"
		return nil
	})
	wantLaw(t, app, sell, "an update leaves its event as it was")
}
