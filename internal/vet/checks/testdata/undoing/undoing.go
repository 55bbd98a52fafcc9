package undoing

import (
	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

var audit = sheaf.NewOutput[string]("audit")

type readsEmptiedOrder struct{}

func (readsEmptiedOrder) Apply(t *entity.Turn, o *shop.Order) error {
	_, err := entity.TellStep(t, "tea", shop.Take{N: o.Cents}).Undo(func() {
		entity.TellStep(t, "tea", shop.Take{N: -o.Cents}) // want `changes o.Cents at line 17`
	}).Wait()
	o.Cents = 0
	return err
}

type readsCopy struct{}

func (readsCopy) Apply(t *entity.Turn, o *shop.Order) error {
	cents := o.Cents
	_, err := entity.TellStep(t, "tea", shop.Take{N: cents}).Undo(func() {
		entity.TellStep(t, "tea", shop.Take{N: -cents})
	}).Wait()
	o.Cents = 0
	return err
}

type voidsByReceipt struct{}

func (voidsByReceipt) Apply(t *entity.Turn, o *shop.Order) (err error) {
	o.Status, err = entity.CallStep(t, shop.Charge{}).Undo(func() {
		entity.CallStep(t, shop.Charge{Text: o.Status}) // want `o.Status is then empty`
		entity.Emit(t, audit, "voided")                 // want `also rolls this back`
	}).Wait()
	return err
}

type voidsByID struct{}

func (voidsByID) Apply(t *entity.Turn, o *shop.Order) (err error) {
	o.Status, err = entity.CallStep(t, shop.Charge{}).Undo(func() {
		entity.CallStep(t, shop.Charge{Text: t.CallID() + o.Status})
		entity.Emit(t, audit, "voided")
	}).Wait()
	return entity.Keep(err)
}
