package row

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

var stocks = entity.NewCollection[shop.Order, string, shop.Stock]("stocks")

type change struct{}

func (change) Apply(t *entity.Turn, o *shop.Order) error {
	lost, _ := stocks.Get(t, "a")
	lost.Left++ // want `lost is a copy`
	kept, _ := stocks.Get(t, "b")
	kept.Left++
	stocks.Put(t, "b", kept)
	shown, _ := stocks.Get(t, "c")
	shown.Left++
	o.Cents = shown.Left
	return nil
}
