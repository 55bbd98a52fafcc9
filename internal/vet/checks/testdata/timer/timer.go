package timer

import (
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type pay struct{}

func (pay) Apply(t *entity.Turn, o *shop.Order) error {
	t.Cancel(o.Free)
	shop.TakeOne(t).Wait()
	t.Cancel(o.Free) // want `may leave during the Wait`
	t.Cancel(o.Mine)
	o.Free = entity.SendAfter(t, time.Hour, "tea", shop.Take{})
	o.Mine = entity.SendAfter(t, time.Hour, t.ID(), pay{})
	return nil
}
