//go:build slow

package bed_test

import (
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// Shipment is an errand in which an account of its own calls the [carrier]. Its fate says how that
// ends. Each end is one row and one turn, so a second Done, or one after a cancel, shows.
type Shipment struct {
	Revised
	N     uint64
	Fate  fate
	Depot string        // the group of its call; empty for that of its entity
	Wait  time.Duration // until it cancels the call, if it does
	Fails bool          // an operator fails what is stuck, and does not drop it
	Flaw  Flaw          // of Done
}

type fate string

const (
	delivered fate = "delivered" // the call succeeds
	declined  fate = "declined"  // its error is final
	hopeless  fate = "hopeless"  // no try succeeds, and it is given up
	recalled  fate = "recalled"  // no try succeeds, and it is cancelled
	contested fate = "contested" // it succeeds or is cancelled, whichever comes first

	// Only an operator ends these. The last two make no call.
	stuckCall    fate = "stuck call"
	stuckTimer   fate = "stuck timer"
	stuckCommand fate = "stuck command"
)

type (
	ship     struct{ Shipment }
	dispatch struct{ Shipment } // is the request of a call
	// inquire is the request of a call that is given up.
	inquire struct {
		Shipment
		Made int64 // in milliseconds since 1970
	}
	recall struct {
		Shipment
		Call string
	}
)

// inquiryTime is the GiveUpAfter of [inquire].
const inquiryTime = 1500 * time.Millisecond

func shipmentParts(w *warden, service *carrier, own Revised) []entity.Part {
	return []entity.Part{
		entity.Applies[ship](),
		entity.Applies[recall](),
		watchedCalls(w, dispatchType, service.dispatcher(own), service.limits),
		watchedCalls(w, inquireType, service.inquire, entity.CallLimits{
			Timeout:     time.Second,
			GiveUpAfter: inquiryTime,
		}),
	}
}

func drawShipment(d *dice, n uint64, x releases) ship {
	fates := []fate{
		delivered, delivered, delivered, declined, hopeless, recalled, contested, contested, stuckCall, stuckTimer,
		stuckCommand,
	}
	return ship{Shipment{
		N:     n,
		Fate:  oneOf(d, fates...),
		Depot: oneOf(d, "", "north", "north", "south"),
		Wait:  oneOf(d, time.Millisecond, 200*time.Millisecond, time.Second),
		Fails: d.draw(2) == 0,
		Flaw:  Flaw{MendedIn: oneOf(d, 0, 0, x.mendedIn)},
	}}
}

func (x Shipment) id() string { return fmt.Sprint("shipment ", x.N) }

func (x Shipment) isStuck() bool {
	return x.Fate == stuckCall || x.Fate == stuckTimer || x.Fate == stuckCommand
}

// fee is a payment to the account itself.
func (x Shipment) fee(f Flaw) donate { return donate{Payment{Revised: x.Revised, N: x.N, Flaw: f}} }

func (c ship) event(r Revised) entity.Event {
	c.Revised = r
	return entity.Telling[Account](c.id(), c)
}

func (c ship) Apply(t *entity.Turn, a *Account) error {
	a.enter(t, c.Revised)
	switch c.Fate {
	case delivered, declined, stuckCall:
		entity.Call(t, dispatch(c))
	case hopeless:
		entity.Call(t, inquire{c.Shipment, t.Now().UnixMilli()})
	case recalled, contested:
		entity.Call(t, dispatch(c))
		entity.SendAfter(t, c.Wait, t.ID(), recall{c.Shipment, t.CallID()})
	case stuckTimer:
		entity.SendAfter(t, 24*time.Hour, t.ID(), c.fee(Flaw{}))
	case stuckCommand:
		entity.Send(t, t.ID(), c.fee(Flaw{MendedIn: math.MaxInt}))
		entity.Send(t, t.ID(), c.fee(Flaw{}))
	}
	return nil
}

func (c dispatch) CallGroup() string { return c.Depot }

func (c dispatch) Done(t *entity.Turn, a *Account, receipt string, err error) {
	var right bool
	switch c.Fate {
	case declined:
		right = errors.Is(err, errRefused)
	case stuckCall:
		right = err != nil && err.Error() == operatorsFailure
	default:
		right = err == nil && receipt == t.CallID()
	}
	if !right {
		note(t, fmt.Sprintf("the call %s has the receipt %q and the error %v", t.CallID(), receipt, err))
	}
	c.end(t, a, c.Flaw)
}

func (c inquire) Done(t *entity.Turn, a *Account, _ bool, err error) {
	age := t.Now().Sub(time.UnixMilli(c.Made))
	if !errors.Is(err, entity.ErrGaveUp) || age < inquiryTime {
		note(t, fmt.Sprintf("the call has ended after %v with the error %v", age, err))
	}
	c.end(t, a, c.Flaw)
}

func (c recall) Apply(t *entity.Turn, a *Account) error {
	cancelled := t.CancelCall(c.Call)
	if cancelled {
		c.end(t, a, Flaw{})
	}
	return nil
}

// end is the turn in which the call ends.
func (x Shipment) end(t *entity.Turn, a *Account, f Flaw) {
	_ = f.spoil(x.Revised, func() { // it refuses nothing
		a.enter(t, x.Revised)
		note(t, string(x.Fate))
	})
}

func (c ship) plain(b *books) {
	b.turn(c.id())
	switch c.Fate {
	case stuckTimer, stuckCommand:
		if c.Fails {
			b.reject(c.id(), "donate", c.N)
		}
	default:
		if c.Fate != stuckCall || c.Fails {
			b.turn(c.id())
			b.note(c.id(), string(c.Fate))
		}
	}
	if c.Fate == stuckCommand {
		b.pay(c.id(), c.fee(Flaw{}).Payment)
	}
	if c.Fate == delivered {
		b.shipped = append(b.shipped, c.N)
	}
}
