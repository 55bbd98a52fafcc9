package repeat

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type restock struct{}

func (restock) Apply(t *entity.Turn, _ *shop.Stock) error {
	entity.Repeat(t, "wrong", entity.Schedule{Cron: "0 * * * * *"}, shop.Take{N: -1}) // want `return the error`
	return entity.Repeat(t, "right", entity.Schedule{Cron: "* * * * *"}, shop.Take{N: -1})
}
