package undo

import (
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
	"github.com/sheaf-go/sheaf/saga"
)

type wrong struct{}

func (wrong) Apply(t *entity.Turn, o *shop.Order) error {
	if _, err := shop.TakeOne(t).Stays().Wait(); err != nil { // want `effect of Take stays; give the step .Undo`
		return err
	}
	if o.Cents < 0 {
		return shop.ErrNo
	}
	return nil
}

type right struct{}

func (right) Apply(t *entity.Turn, o *shop.Order) error {
	entity.AskStep(t, "tea", shop.Count{}).Wait()
	step := shop.TakeOne(t)
	step.Undo(func() { entity.TellStep(t, "tea", shop.Take{N: -1}) })
	if _, err := step.Wait(); err != nil || o.Cents < 0 {
		return shop.ErrNo
	}
	if _, err := shop.TakeOne(t).Stays().Wait(); err != nil {
		return fmt.Errorf("the last step: %w", err)
	}
	return nil
}

type byHand struct{}

func (byHand) Apply(t *entity.Turn, o *shop.Order) error {
	if _, err := shop.TakeOne(t).Stays().Wait(); err != nil {
		return err
	}
	if o.Cents < 0 {
		entity.TellStep(t, "tea", shop.Take{N: -1}).Stays()
		return shop.ErrNo
	}
	return nil
}

type wrapped struct{}

func (wrapped) Apply(t *entity.Turn, _ *shop.Order) error {
	return waiter(shop.TakeOne(t))()
}

func waiter(step entity.Step[struct{}]) func() error {
	return func() error {
		_, err := step.Wait()
		return err
	}
}

// A saga retries this command, so its first step is meant to stay.
type retried struct{}

func (retried) Apply(t *entity.Turn, _ *shop.Order) error {
	shop.TakeOne(t).Stays().Wait()
	_, err := shop.TakeOne(t).Stays().Wait()
	return err
}

type Trip struct{ Saga saga.State }

func sagaWith[C entity.Command[shop.Order]](undo C) entity.Part {
	return saga.New(0, saga.Tell("pay", nil, func(Trip) entity.Event { return entity.Telling("17", undo) }))
}

var _ = sagaWith(retried{})

type chargesFirst struct{}

func (chargesFirst) Apply(t *entity.Turn, o *shop.Order) error {
	_, err := entity.CallStep(t, shop.Charge{}).Stays().Wait() // want `call Charge stays; put the call after all checks`
	if err != nil {
		return err
	}
	if o.Cents < 0 {
		return shop.ErrNo
	}
	return nil
}

type chargesBeforeAStep struct{}

func (chargesBeforeAStep) Answer(t *entity.Turn, _ *shop.Order) (string, error) {
	receipt, err := entity.CallStep(t, shop.Charge{}).Stays().Within(time.Hour).Wait() // want `call Charge stays`
	if err != nil {
		return "", err
	}
	_, err = shop.TakeOne(t).Wait()
	return receipt, err
}

type chargesInHelpers struct{}

func (chargesInHelpers) Apply(t *entity.Turn, _ *shop.Order) error {
	if err := shop.Pay(t); err != nil { // want `call Charge stays`
		return err
	}
	if _, err := openCharge(t).Stays().Wait(); err != nil { // want `call openCharge stays`
		return err
	}
	return shop.ErrNo
}

func openCharge(t *entity.Turn) entity.OpenCall[string] { return entity.CallStep(t, shop.Charge{}) }

func stayingCharge(t *entity.Turn) entity.Step[string] { return openCharge(t).Stays() }

type chargesLast struct{}

func (chargesLast) Apply(t *entity.Turn, o *shop.Order) error {
	// The first call only reads, and the next two are taken back.
	entity.CallStep(t, shop.Charge{}).Undo(nil).Wait()
	entity.CallStep(t, shop.Charge{}).Undo(func() { openCharge(t).Stays() }).Wait()
	stayingCharge(t).Undo(shop.GiveBack(t)).Wait()
	if o.Cents < 0 {
		return shop.ErrNo
	}
	receipt, err := entity.CallStep(t, shop.Charge{}).Stays().Wait()
	switch {
	case errors.Is(err, entity.ErrTimeout):
		return shop.ErrNo
	case err != nil:
		return fmt.Errorf("charge: %w", err)
	case receipt == "declined":
		return shop.ErrNo
	}
	return nil
}

type retriesCharge struct{}

func (retriesCharge) Apply(t *entity.Turn, _ *shop.Order) (err error) {
	for range 3 {
		_, err = entity.CallStep(t, shop.Charge{}).Stays().Within(time.Minute).Wait()
		if !errors.Is(err, entity.ErrTimeout) {
			break
		}
	}
	return err
}

type recordsCharge struct{}

func (recordsCharge) Apply(t *entity.Turn, o *shop.Order) error {
	if err := shop.Pay(t); err != nil {
		return err
	}
	o.Status = "paid"
	switch o.Cents {
	case 1:
		return entity.Keep(shop.ErrNo)
	case 2:
		return fmt.Errorf("after the payment: %w", entity.Keep(shop.ErrNo))
	case 3:
		return fail(o, shop.ErrNo)
	}
	return nil
}

func fail(o *shop.Order, err error) error {
	o.Status = "paid in vain"
	return entity.Keep(err)
}

// A refund cannot be told from any other call.
type refundsByHand struct{}

func (refundsByHand) Apply(t *entity.Turn, o *shop.Order) error {
	if err := shop.Pay(t); err != nil { // want `call Charge stays`
		return err
	}
	if o.Cents < 0 {
		entity.CallStep(t, shop.Charge{Text: "refund"}).Stays() // want `call Charge stays`
		return shop.ErrNo
	}
	return nil
}

type joinsErrors struct{}

func (joinsErrors) Apply(t *entity.Turn, _ *shop.Order) error {
	charge := entity.CallStep(t, shop.Charge{}).Stays() // want `call Charge stays`
	take := shop.TakeOne(t).Undo(shop.GiveBack(t))
	_, errCharge := charge.Wait()
	_, errTake := take.Wait()
	if err := errors.Join(errCharge, errTake); err != nil {
		return err
	}
	return nil
}

type returnsJoinedErrors struct{}

func (returnsJoinedErrors) Apply(t *entity.Turn, _ *shop.Order) error {
	_, errCharge := entity.CallStep(t, shop.Charge{}).Stays().Wait() // want `call Charge stays`
	_, errTake := shop.TakeOne(t).Undo(shop.GiveBack(t)).Wait()
	return fmt.Errorf("checkout: %w", errors.Join(errCharge, errTake))
}

type refusesForTwoReasons struct{}

func (refusesForTwoReasons) Apply(t *entity.Turn, o *shop.Order) error {
	receipt, err := entity.CallStep(t, shop.Charge{}).Stays().Wait() // want `call Charge stays`
	if err != nil || receipt == "" || o.Cents < 0 {
		return shop.ErrNo
	}
	return nil
}

type refusesOnlyForTheReply struct{}

func (refusesOnlyForTheReply) Apply(t *entity.Turn, o *shop.Order) error {
	receipt, err := entity.CallStep(t, shop.Charge{}).Stays().Wait()
	if err != nil || receipt == "declined" && o.Cents > 0 {
		return errors.Join(shop.ErrNo, err)
	}
	if err == nil && receipt != "" {
		o.Status = "paid"
	} else {
		return shop.ErrNo
	}
	return nil
}

type writesAfterCharge struct{}

func (writesAfterCharge) Apply(t *entity.Turn, o *shop.Order) error {
	if err := shop.Pay(t); err != nil { // want `call Charge stays`
		return err
	}
	if o.Cents < 0 {
		shop.TakeOne(t).Stays()
		return shop.ErrNo
	}
	return nil
}

type ignoresCharge struct{}

func (ignoresCharge) Apply(t *entity.Turn, o *shop.Order) error {
	entity.AskStep(t, "tea", shop.Count{}).Wait()
	entity.CallStep(t, shop.Charge{}).Stays().Wait() // want `call Charge stays`
	return shop.Check(o)
}

type chargesInLoop struct{}

func (chargesInLoop) Apply(t *entity.Turn, o *shop.Order) error {
	for range o.Cents {
		r, err := entity.CallStep(t, debit{}).Stays().Wait() // want `call debit stays`
		if err != nil || r.Declined {
			return shop.ErrNo
		}
	}
	return nil
}

type returnsLateError struct{}

func (returnsLateError) Apply(t *entity.Turn, o *shop.Order) error {
	return shop.PayAndCheck(t, o) // want `call Charge stays`
}

type wrapsLateError struct{}

func (wrapsLateError) Apply(t *entity.Turn, o *shop.Order) error {
	if err := takeAndCheck(t, o); err != nil { // want `effect of Take stays`
		return fmt.Errorf("take: %w", err)
	}
	return nil
}

func takeAndCheck(t *entity.Turn, o *shop.Order) error {
	if _, err := shop.TakeOne(t).Stays().Wait(); err != nil {
		return err
	}
	return shop.Check(o)
}

type keepsLateError struct{}

func (keepsLateError) Apply(t *entity.Turn, o *shop.Order) error {
	return entity.Keep(shop.PayAndCheck(t, o))
}

type handlesLateError struct{}

func (handlesLateError) Apply(t *entity.Turn, o *shop.Order) error {
	if err := shop.PayAndCheck(t, o); err != nil {
		o.Status = "to repay"
	}
	return nil
}

type silencesInHelper struct{}

func (silencesInHelper) Apply(t *entity.Turn, o *shop.Order) error {
	return notifyAndCheck(t, o)
}

func notifyAndCheck(t *entity.Turn, o *shop.Order) error {
	entity.CallStep(t, shop.Charge{}).Stays() //sheaf:ok undo it costs nothing
	return shop.Check(o)
}

type keepsOnOnePath struct{}

func (keepsOnOnePath) Apply(t *entity.Turn, o *shop.Order) error {
	if err := shop.Pay(t); err != nil { // want `call Charge stays`
		return err
	}
	return keepIfLarge(o)
}

func keepIfLarge(o *shop.Order) error {
	if o.Cents > 100 {
		return fail(o, shop.ErrNo)
	}
	return shop.Check(o)
}

type printsKeptError struct{}

func (printsKeptError) Apply(t *entity.Turn, _ *shop.Order) error {
	if err := shop.Pay(t); err != nil { // want `call Charge stays`
		return err
	}
	return fmt.Errorf("%w: %v", shop.ErrNo, entity.Keep(shop.ErrNo))
}

type continuesToRefusal struct{}

func (continuesToRefusal) Apply(t *entity.Turn, _ *shop.Order) error {
	if err := shop.Pay(t); err != nil { // want `call Charge stays`
		return err
	}
	return entity.ContinueApply(t, refusingPart{})
}

type refusingPart struct{}

func (refusingPart) Apply(_ *entity.Turn, o *shop.Order) error { return shop.Check(o) }

func (refusingPart) Failed(*entity.Turn, *shop.Order, error) {}

type continuesSafely struct{}

func (continuesSafely) Apply(t *entity.Turn, o *shop.Order) error {
	if err := shop.Pay(t); err != nil {
		return err
	}
	if o.Cents > 100 {
		return entity.ContinueApply(t, keepingPart{})
	}
	return entity.ContinueApply(t, cleaningPart{})
}

type keepingPart struct{}

func (keepingPart) Apply(_ *entity.Turn, o *shop.Order) error { return fail(o, shop.Check(o)) }

func (keepingPart) Failed(*entity.Turn, *shop.Order, error) {}

type cleaningPart struct{}

func (cleaningPart) Apply(_ *entity.Turn, o *shop.Order) error { return shop.Check(o) }

func (cleaningPart) Failed(_ *entity.Turn, o *shop.Order, _ error) { o.Status = "to repay" }

type debit struct{ entity.Returns[slip] }

type slip struct {
	Status   string
	Declined bool
	Cents    int
}

type comparesAmount struct{}

func (comparesAmount) Apply(t *entity.Turn, o *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait() // want `call debit stays`
	if err != nil {
		return err
	}
	if r.Cents != o.Cents {
		return shop.ErrNo
	}
	return nil
}

type succeedsEarly struct{}

func (succeedsEarly) Apply(t *entity.Turn, _ *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait()
	if err != nil {
		return err
	}
	if !r.Declined {
		return nil
	}
	return shop.ErrNo
}

type copiesVerdict struct{}

func (copiesVerdict) Apply(t *entity.Turn, _ *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait()
	if err != nil {
		return err
	}
	status := r.Status
	isPaid := !r.Declined && status != "blocked"
	if !isPaid {
		return shop.ErrNo
	}
	return nil
}

type copiesTwoReasons struct{}

func (copiesTwoReasons) Apply(t *entity.Turn, o *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait() // want `call debit stays`
	if err != nil {
		return err
	}
	isPaid := !r.Declined && o.Cents > 0
	if !isPaid {
		return shop.ErrNo
	}
	return nil
}

type switchesOnVerdict struct{}

func (switchesOnVerdict) Apply(t *entity.Turn, _ *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait()
	if err != nil {
		return err
	}
	switch r.Status {
	case "paid":
		return nil
	case "blocked":
		return errors.New("blocked")
	}
	return shop.ErrNo
}

type judgesInHelper struct{}

func (judgesInHelper) Apply(t *entity.Turn, _ *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait()
	if err != nil {
		return err
	}
	if err := judge(r); err != nil {
		return shop.ErrNo
	}
	return judge(r)
}

func judge(r slip) error {
	if r.Declined {
		return shop.ErrNo
	}
	return nil
}

type judgesWithState struct{}

func (judgesWithState) Apply(t *entity.Turn, o *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait() // want `call debit stays`
	if err != nil {
		return err
	}
	return judgeOrder(r, o)
}

func judgeOrder(r slip, o *shop.Order) error {
	if r.Declined {
		return shop.ErrNo
	}
	return shop.Check(o)
}

type quotesReply struct{}

func (quotesReply) Apply(t *entity.Turn, o *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait() // want `call debit stays`
	if err != nil {
		return err
	}
	if o.Cents < 0 {
		return errors.New(r.Status)
	}
	return nil
}

type refusesInPaidArm struct{}

func (refusesInPaidArm) Apply(t *entity.Turn, o *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait() // want `call debit stays`
	if err != nil {
		return err
	}
	if !r.Declined {
		if o.Cents < 0 {
			return shop.ErrNo
		}
	}
	return nil
}

type checksAfterVerdict struct{}

func (checksAfterVerdict) Apply(t *entity.Turn, o *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait() // want `call debit stays`
	if err != nil {
		return err
	}
	if r.Declined {
		return nil
	}
	return shop.Check(o)
}

type refusesInBothArms struct{}

func (refusesInBothArms) Apply(t *entity.Turn, o *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait() // want `call debit stays`
	if err != nil {
		return err
	}
	if !r.Declined {
		return shop.ErrNo
	}
	return fail(o, shop.ErrNo)
}

type readsAnotherReply struct{}

func (readsAnotherReply) Apply(t *entity.Turn, _ *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait() // want `call debit stays`
	if err != nil {
		return err
	}
	other, _ := entity.CallStep(t, shop.Charge{Text: r.Status}).Undo(nil).Wait()
	if other == "" {
		return shop.ErrNo
	}
	return nil
}

type waitsInDeclinedArm struct{}

func (waitsInDeclinedArm) Apply(t *entity.Turn, _ *shop.Order) error {
	r, err := entity.CallStep(t, debit{}).Stays().Wait()
	if err != nil {
		return err
	}
	if r.Declined {
		if _, err := entity.AskStep(t, "tea", shop.Count{}).Wait(); err != nil {
			return err
		}
		return shop.ErrNo
	}
	return nil
}

type retriesDeclined struct{}

func (retriesDeclined) Apply(t *entity.Turn, _ *shop.Order) error {
	for range 3 {
		r, err := entity.CallStep(t, debit{}).Stays().Wait()
		if err == nil && !r.Declined {
			return nil
		}
	}
	return shop.ErrNo
}
