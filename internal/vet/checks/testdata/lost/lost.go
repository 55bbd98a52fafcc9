package lost

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type pay struct{}

func (pay) Apply(t *entity.Turn, o *shop.Order) error {
	o.Cents--
	if o.Cents < 0 {
		o.Cents++
		o.Status = "failed"                // want `rolls this change back; to keep it, return entity.Keep`
		entity.Send(t, "tea", shop.Take{}) // want `never leaves`
		return shop.ErrNo
	}
	if o.Cents == 0 {
		o.Status = "declined"
		return entity.Keep(shop.ErrNo)
	}
	o.Status = "paid"
	return nil
}
