package word

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type draw struct{}

func (draw) Answer(_ *entity.Turn, s *shop.Stock) (int, error) {
	s.Left--
	return s.Left, nil
}

type wrong struct{}

func (wrong) Apply(t *entity.Turn, o *shop.Order) error {
	entity.CallStep(t, shop.Charge{}) // want `call Charge does not say`
	shop.TakeOne(t).Wait()            // want `Take writes to its entity`
	if err := take(t); err != nil {
		entity.TellStep(t, "tea", shop.Take{N: -1}) // want `Take writes`
		return err
	}
	_, err := entity.AskStep(t, "tea", draw{}).Wait() // want `draw writes`
	return err
}

func take(t *entity.Turn) error {
	_, err := entity.TellStep(t, "cup", shop.Take{}).Wait() // want `Take writes`
	return err
}

type together struct{}

func (together) Apply(t *entity.Turn, o *shop.Order) error {
	entity.CallStep(t, shop.Charge{}).Undo(nil)
	_, err := shop.TakeOne(t).Wait() // want `Take writes`
	return err
}

type loop struct{}

func (loop) Apply(t *entity.Turn, o *shop.Order) error {
	for range 3 {
		shop.TakeOne(t).Wait() // want `Take writes`
	}
	return nil
}

type right struct{}

func (right) Apply(t *entity.Turn, o *shop.Order) error {
	entity.AskStep(t, "tea", shop.Count{}).Wait()
	open := entity.CallStep(t, shop.Charge{})
	open.Undo(func() { void(t) }).Wait()
	if _, err := shop.TakeOne(t).Wait(); err != nil {
		return err
	}
	o.Status = "paid"
	return nil
}

func void(t *entity.Turn) {
	entity.CallStep(t, shop.Charge{})
	shop.TakeOne(t).Wait()
	shop.TakeOne(t).Wait()
}

type unawaited struct{}

func (unawaited) Apply(t *entity.Turn, o *shop.Order) error {
	shop.TakeOne(t)
	return nil
}

type fanOut struct{}

func (fanOut) Apply(t *entity.Turn, o *shop.Order) error {
	for range 3 {
		shop.TakeOne(t) // want `Take writes`
	}
	return nil
}

func (unawaited) Refused(t *entity.Turn, _ *shop.Order, _ error) { entity.CallStep(t, shop.Charge{}) }
