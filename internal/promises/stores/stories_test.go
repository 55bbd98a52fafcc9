//go:build slow

package stores_test

import (
	"maps"

	"github.com/sheaf-go/sheaf/saga"
)

// story is what happens to one trip, and what must come of it.
type story struct {
	approved  bool      // its signal comes right after the start
	cancelled bool      // once it has got as far as it can
	down      string    // a call that fails until the repair
	declines  string    // a call with a final error
	hall      hallFault // until the repair

	restarted progress // after the restart and the operator's orders; by default as in the end
	ended     progress
	reason    error // of saga.Result
}

// progress is how far a trip is.
type progress struct {
	Statuses        string // of the saga, and of flight, seat, approval, hotel and mail
	Served          string // the calls that have succeeded
	Holds, Releases int    // of its seat
}

var (
	atFlight      = progress{"running: running pending pending pending pending", "", 0, 0}
	atApproval    = progress{"running: done done running pending pending", "flight", 1, 0}
	allDone       = progress{"done: done done done done done", "flight hotel mail", 1, 0}
	notApproved   = progress{"undone: undone undone failed pending pending", "flight undo_flight", 1, 1}
	flightGivenUp = progress{"undone: abandoned undone failed pending pending", "flight", 1, 1}
)

// The trips that the script treats specially.
const (
	abandonedTrip = "abandoned" // an operator has ended its undoing
	failedTrip    = "failed"    // an order to fail its call waits in the store
	droppedTrip   = "dropped"   // an order to drop its undoing waits in the store
	pausedTrip    = "paused"    // begins after the pause
	lastTrip      = "last"      // begins just before the crash; only the journal has it, if there is one
	waitingTrip   = "waits"     // gets its signal after the restart
)

// stories has sagas and steps in each status, by id.
var stories = map[string]story{
	"done":      {approved: true, ended: allDone},
	"calls":     {approved: true, down: "flight", restarted: atFlight, ended: allDone},
	lastTrip:    {approved: true, down: "flight", restarted: atFlight, ended: allDone},
	waitingTrip: {restarted: atApproval, ended: allDone},
	"expires":   {restarted: atApproval, ended: notApproved, reason: saga.ErrTimeout},
	pausedTrip: {
		approved:  true,
		restarted: progress{"running: done done done done running", "flight hotel", 1, 0},
		ended:     allDone,
	},
	"jammed": {
		approved: true, hall: hallJammed,
		restarted: progress{"running: done running pending pending pending", "flight", 0, 0},
		ended:     allDone,
	},
	"declined": {
		approved: true, declines: "hotel", reason: errRefused,
		ended: progress{"undone: undone undone undone undone pending", "flight undo_hotel undo_flight", 1, 1},
	},
	"full": {
		hall: hallFull, reason: errRefused,
		ended: progress{"undone: undone failed pending pending pending", "flight undo_flight", 0, 0},
	},
	"locked": {
		cancelled: true, hall: hallLocked, reason: saga.ErrCancelled,
		restarted: progress{"undoing: done undoing failed pending pending", "flight", 1, 0},
		ended:     notApproved,
	},
	"undoing": {
		cancelled: true, down: "undo_flight", reason: saga.ErrCancelled,
		restarted: progress{"undoing: undoing undone failed pending pending", "flight", 1, 1},
		ended:     notApproved,
	},
	"cancelled": {
		cancelled: true, down: "flight", reason: saga.ErrCancelled,
		ended: progress{"undone: undone pending pending pending pending", "undo_flight", 0, 0},
	},
	abandonedTrip: {cancelled: true, down: "undo_flight", ended: flightGivenUp, reason: saga.ErrAbandoned},
	droppedTrip:   {cancelled: true, down: "undo_flight", ended: flightGivenUp, reason: saga.ErrAbandoned},
	failedTrip: {
		down: "flight", reason: saga.ErrUndone,
		ended: progress{"undone: undone pending pending pending pending", "undo_flight", 0, 0},
	},
}

// storiesOf returns the stories of a store that a release has written.
func storiesOf(release string) map[string]story {
	if release != "v0.4.0" {
		return stories
	}
	// A cancel of that release left the call pending, so it is tried until the repair.
	cancelled := stories["cancelled"]
	cancelled.restarted = progress{"undoing: running pending pending pending pending", "", 0, 0}
	cancelled.ended.Served = "flight undo_flight"
	all := maps.Clone(stories)
	all["cancelled"] = cancelled
	return all
}
