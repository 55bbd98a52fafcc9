package drill_test

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// checkRooms fails unless each booking has taken its room once, and each refused one has returned it once.
func checkRooms(got drill.States, events int64) error {
	for i := int64(drill.BookingEvery); i <= events; i += drill.BookingEvery {
		returns := 0
		if drill.IsRefused(i) {
			returns = 1
		}
		if room := got.Rooms[drill.TripOf(i)]; room.Taken != 1 || room.Returned != returns {
			return fmt.Errorf("room %d is %+v, want it taken once and returned %d times", i, room, returns)
		}
	}
	return nil
}

// callsOfBookings returns those of their steps and of their undoings.
func callsOfBookings(events int64) (all []string) {
	for i := int64(drill.BookingEvery); i <= events; i += drill.BookingEvery {
		all = append(all, drill.PollOf(i, "hire"))
		if drill.IsRefused(i) {
			all = append(all, drill.PollOf(i, "unhire"), drill.PollOf(i, "cancel"))
		}
	}
	return all
}

func (c *cluster) compareBookings(got drill.States, events int64) {
	var undone drill.Crossings
	for _, room := range got.Rooms {
		undone.Add(room.TakenBy, room.ReturnedBy)
	}
	c.wantCrossings("commands with an Undo", events/drill.BookingEvery, undone)
}
