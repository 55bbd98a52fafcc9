package blocks

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

var (
	in    *entity.Instance[struct{ Stock *shop.Stock }]
	rates interface{ Of(context.Context) int }
	later func()
)

type wrong struct{}

func (wrong) Apply(t *entity.Turn, o *shop.Order) error {
	time.Sleep(time.Second)                                  // want `use t.Sleep`
	_, _ = entity.Ask(context.TODO(), in, "a", shop.Count{}) // want `entity.Ask in a turn`
	shop.Fetch()                                             // want `http.Get in a turn`
	o.Cents = rates.Of(context.TODO())                       // want `rates.Of in a turn`
	return nil
}

type right struct{}

func (right) Apply(t *entity.Turn, o *shop.Order) error {
	t.Log().InfoContext(context.TODO(), "fine")
	return t.Sleep(time.Second)
}
