//go:build slow

package collections_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	price int

	Lot      struct{ Highest price }
	Bidder   struct{ Bids int }
	bidKinds struct {
		Lot    *Lot
		Bidder *Bidder
	}

	offer struct{ Prices []price }
	raise struct{ To *price }
)

func (raise) Apply(*entity.Turn, *Bidder) error { return nil }

// unchanged is a migration that changes at most the meaning of a type.
func unchanged[T any]() entity.Part { return entity.MigrateFrom[T](0, func(old T) T { return old }) }

func TestMigrationOfRowsConvertsNeitherTooMuchNorTooLittle(t *testing.T) {
	t.Parallel()
	prices := entity.NewCollection[Bidder, entity.Seq, price]("prices").Part()
	offers := entity.NewCollection[Bidder, entity.Seq, offer]("offers").Part()
	cents := entity.NewCollection[Bidder, entity.Seq, int]("cents").Part()
	counts := entity.NewCollection[Lot, string, int]("counts").Part()
	raises := entity.Applies[raise]()
	ofPrices, ofLots := unchanged[price](), unchanged[Lot]()

	type parts = []entity.Part
	for name, c := range map[string]struct {
		old, added parts
		refusal    string
	}{
		"in a state":       {parts{prices}, parts{ofPrices}, "entity.MigrateFrom[Lot](0"},
		"in another row":   {parts{prices, offers}, parts{ofPrices, ofLots}, "entity.MigrateFrom[offer](0"},
		"in a command":     {parts{prices, raises}, parts{ofPrices, ofLots}, "entity.MigrateFrom[raise](0"},
		"in new types":     {parts{prices}, parts{ofPrices, ofLots, offers, raises}, "<nil>"},
		"all are migrated": {parts{prices, offers}, parts{ofPrices, ofLots, unchanged[offer]()}, "<nil>"},
		"shared plain":     {parts{cents, counts}, parts{unchanged[int]()}, "both Bidder.cents and Lot.counts"},
		"lone plain":       {parts{cents}, parts{unchanged[int](), counts}, "<nil>"},
	} {
		running, err := sheaf.Describe(entity.NewApp[bidKinds]("auction", c.old...))
		if err != nil {
			t.Fatal(err)
		}
		next := entity.NewApp[bidKinds]("auction", append(c.old, c.added...)...)
		next.Version = 1
		verdict, err := sheaf.CheckDescription(running, next)
		if got := fmt.Sprint(verdict.Refusal); err != nil || !strings.Contains(got, c.refusal) {
			t.Errorf("%s: got the refusal %q and the error %v, want %q", name, got, err, c.refusal)
		}
	}
}
