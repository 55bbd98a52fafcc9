package refused

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type take struct{ shop.Take }

func (take) Refused(*entity.Turn, *shop.Order, error) {}

type right struct{}

func (right) Apply(t *entity.Turn, o *shop.Order) error {
	entity.Send(t, "tea", take{})
	return nil
}

type leave struct{}

func (leave) Apply(t *entity.Turn, o *shop.Order) error {
	entity.Send(t, "tea", take{}) // want `deletes the entity`
	t.Delete()
	return nil
}

type other struct{}

func (other) Apply(t *entity.Turn, _ *shop.Stock) error {
	entity.Send(t, "tea", take{}) // want `never comes back to Stock`
	return nil
}
