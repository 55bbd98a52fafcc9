//go:build slow

package stores_test

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// The app of the sagas. Stores hold the names of these types, of their fields and of the steps.
type (
	agency struct {
		Trip *Trip
		Hall *Hall
	}
	Trip struct {
		Saga     saga.State
		City     string `json:"city"`
		Booked   []string
		Approver string `json:"approver,omitempty"`
	}
	// Hall has the seat of the trip with its id.
	Hall struct {
		Fault           hallFault
		Holds, Releases int
	}

	setFault    struct{ Fault hallFault }
	holdSeat    struct{}
	releaseSeat struct{}
)

type hallFault string

const (
	hallFull   hallFault = "full"   // holdSeat is refused
	hallJammed hallFault = "jammed" // holdSeat panics, and so waits
	hallLocked hallFault = "locked" // releaseSeat is refused, and so waits
)

const (
	keepTrips  = time.Hour
	pausedType = "Trip.mail"
)

func (c setFault) Apply(_ *entity.Turn, h *Hall) error {
	h.Fault = c.Fault
	return nil
}

func (holdSeat) Apply(_ *entity.Turn, h *Hall) error {
	if h.Fault == hallJammed {
		panic("the hall is jammed")
	}
	if h.Fault == hallFull {
		return errRefused
	}
	h.Holds++
	return nil
}

func (releaseSeat) Apply(_ *entity.Turn, h *Hall) error {
	if h.Fault == hallLocked {
		return errRefused
	}
	h.Releases++
	return nil
}

func agencyApp(c *companies) sheaf.App[string, entity.Event, entity.State[agency]] {
	limits := entity.CallLimits{Timeout: dueLate} // a cancelled call outlasts the restart
	hold := func(x Trip) entity.Event { return entity.Telling(x.Saga.ID, holdSeat{}) }
	release := func(x Trip) entity.Event { return entity.Telling(x.Saga.ID, releaseSeat{}) }
	app := entity.NewApp[agency]("agency",
		entity.Applies[setFault](), entity.Applies[holdSeat](), entity.Applies[releaseSeat](),
		saga.New(keepTrips,
			saga.Call("flight", c.booker("flight"), c.canceller("flight"), limits),
			saga.Tell("seat", hold, release),
			saga.Wait[Trip]("approval", dueLate, "Approver"),
			saga.Call("hotel", c.booker("hotel"), c.canceller("hotel"), limits),
			saga.Call("mail", c.booker("mail"), nil, limits)))
	app.Errors = append(app.Errors, errRefused)
	return app
}

// companies is the outside of the trips. Its exported fields are kept beside the store.
type companies struct {
	t *testing.T

	mu       sync.Mutex // guards the fields below
	repaired bool
	IDs      map[string]string // of all tries, by trip and call
	Served   map[string]string // the calls that have succeeded, in order, by trip
}

func newCompanies(t *testing.T) *companies {
	return &companies{t: t, IDs: map[string]string{}, Served: map[string]string{}}
}

func (c *companies) booker(step string) func(context.Context, string, *Trip) error {
	return func(_ context.Context, callID string, x *Trip) error {
		x.Booked = append(x.Booked, step)
		return c.try(x.Saga.ID, step, callID)
	}
}

func (c *companies) canceller(step string) func(context.Context, string, string, Trip) error {
	return func(_ context.Context, callID, undoneID string, x Trip) error {
		c.wantOneID(x.Saga.ID, step, undoneID)
		return c.try(x.Saga.ID, "undo_"+step, callID)
	}
}

func (c *companies) wantOneID(trip, call, id string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	name := trip + "/" + call
	if first, tried := c.IDs[name]; tried && first != id {
		c.t.Errorf("the call %s has the id %s, and had %s", name, id, first)
	}
	c.IDs[name] = id
}

func (c *companies) try(trip, call, id string) error {
	c.wantOneID(trip, call, id)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch story := stories[trip]; {
	case story.declines == call:
		return entity.Final(errRefused)
	case story.down == call && !c.repaired:
		return errors.New("the company is down")
	case c.Served[trip] == "":
		c.Served[trip] = call
	default:
		c.Served[trip] += " " + call
	}
	return nil
}

func (c *companies) repair() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.repaired = true
}

func (c *companies) served() map[string]string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.Served)
}
