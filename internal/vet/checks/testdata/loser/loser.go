package loser

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type wrong struct{}

func (wrong) Apply(t *entity.Turn, o *shop.Order) error {
	var steps []entity.Step[struct{}]
	steps = append(steps, shop.TakeOne(t).Stays(), shop.TakeOne(t).Stays())
	_, _, err := entity.First(steps...) // want `effect of Take stays`
	return err
}

type right struct{}

func (right) Apply(t *entity.Turn, o *shop.Order) error {
	entity.First(entity.AskStep(t, "a", shop.Count{}), entity.AskStep(t, "b", shop.Count{}))
	_, _, err := entity.First(shop.TakeOne(t).Undo(shop.GiveBack(t)), shop.TakeOne(t).Undo(shop.GiveBack(t)))
	return err
}
