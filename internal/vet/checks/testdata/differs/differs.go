package differs

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type pay struct{}

func (pay) Apply(t *entity.Turn, o *shop.Order) error {
	now := time.Now()
	entity.CallStep(t, shop.Charge{Text: now.String()}).Stays() // want `depends on time.Now`
	entity.CallStep(t, shop.Charge{Text: t.Now().String()}).Stays()
	entity.CallStep(t, shop.Charge{Text: entity.Remember(t, time.Now().String())}).Stays()
	if rand.IntN(2) == 0 {
		shop.TakeOne(t).Stays() // want `depends on rand.IntN`
	}
	for id := range o.Owed {
		entity.TellStep(t, id, shop.Take{}).Stays().Wait() // want `another order`
	}
	for id := range o.Owed {
		entity.TellStep(t, id, shop.Take{}).Stays()
	}
	for _, id := range slices.Sorted(maps.Keys(o.Owed)) {
		entity.TellStep(t, id, shop.Take{}).Stays().Wait()
	}
	return nil
}

// The function of an Undo may wait, since it runs after the loop.
func claimAll(t *entity.Turn, o *shop.Order) {
	for id := range o.Owed {
		entity.TellStep(t, id, shop.Take{N: entity.Use[int](t)}).Undo(func() { shop.TakeOne(t).Wait() })
	}
}
