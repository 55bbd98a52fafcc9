package main

import (
	"errors"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

type (
	// Booking is held by the command reserve, and then by the undoings of its steps.
	Booking struct{}

	// Room is taken by the Booking with its id.
	Room struct{ Room drill.Room }

	reserve struct{ I int64 }
	occupy  struct{}
	vacate  struct{}

	// The calls of a booking. The first has an id of the program, and the others are made by undoings.
	hire   poll
	unhire poll
	cancel poll
)

var errOverbooked = errors.New("overbooked")

func partsOfBookings() []entity.Part {
	return []entity.Part{
		entity.Applies[reserve](),
		entity.Applies[occupy](),
		entity.Applies[vacate](),
		entity.Calls(tryPoll[hire], entity.CallLimits{}),
		entity.Calls(tryPoll[unhire], entity.CallLimits{}),
		entity.Calls(tryPoll[cancel], entity.CallLimits{}),
	}
}

// useBookings is a part of the turn of event i.
func useBookings(t *entity.Turn, i int64) {
	if i%drill.BookingEvery == 0 {
		entity.Send(t, drill.TripOf(i), reserve{i})
	}
}

// Apply takes as long for its steps as for their undoings, so that the upgrade meets commands in both.
func (c reserve) Apply(t *entity.Turn, _ *Booking) error {
	hired := t.Now().Add(callTime / 2).UnixMilli()
	cancelled := t.Now().Add(callTime).UnixMilli()
	giveBack := func() {
		if _, err := entity.CallStep(t, cancel{c.I, "cancel", cancelled}).Undo(nil).Wait(); err == nil {
			entity.TellStep(t, t.ID(), vacate{})
		}
	}
	if _, err := entity.TellStep(t, t.ID(), occupy{}).Undo(giveBack).Wait(); err != nil {
		return err
	}

	dismiss := func() { entity.CallStep(t, unhire{c.I, "unhire", hired}) }
	if _, err := entity.CallStep(t, hire{c.I, "hire", hired}).Undo(dismiss).Wait(); err != nil {
		return err
	}
	if drill.IsRefused(c.I) {
		return errOverbooked
	}
	return nil
}

// Refused leaves the account wrong after any other error, and after an undoing that has failed.
func (c reserve) Refused(_ *entity.Turn, a *Account, err error) {
	if errors.Is(err, errOverbooked) && !errors.Is(err, entity.ErrInDoubt) {
		a.Balance.Refused += c.I
	}
}

func (hire) Done(*entity.Turn, *Booking, int64, error)   {}
func (unhire) Done(*entity.Turn, *Booking, int64, error) {}
func (cancel) Done(*entity.Turn, *Booking, int64, error) {}

func (occupy) Apply(_ *entity.Turn, r *Room) error {
	r.Room.Taken++
	r.Room.TakenBy = release
	return nil
}

func (vacate) Apply(_ *entity.Turn, r *Room) error {
	r.Room.Returned++
	r.Room.ReturnedBy = release
	return nil
}

func summarizeBookings(all *drill.States, key string, s state) {
	if r := s.Of.Room; r != nil {
		all.Rooms[entity.ID(key)] = r.Room
	}
}
