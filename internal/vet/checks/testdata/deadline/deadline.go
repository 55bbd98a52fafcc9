package deadline

import (
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type moves struct{}

func (moves) Apply(t *entity.Turn, o *shop.Order) error {
	return t.Until(o.Cents > 0, o.Due.Sub(t.Now())) // want `misses a date that moves`
}

type never struct{}

func (never) Apply(t *entity.Turn, o *shop.Order) error {
	return t.UntilDate(o.Cents > 0, time.Now().Add(time.Hour)) // want `may never time out`
}

type watches struct{}

func (watches) Apply(t *entity.Turn, o *shop.Order) error {
	return t.Until(t.Now().After(o.Due), time.Hour) // want `does not watch the clock`
}

type fixed struct{ By time.Time }

func (c fixed) Apply(t *entity.Turn, o *shop.Order) error {
	return t.Until(o.Cents > 0, c.By.Sub(t.Now()))
}
