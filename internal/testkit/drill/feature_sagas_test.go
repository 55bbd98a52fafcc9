package drill_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// endOf returns the statuses in which the saga of an event and its steps end, and its calls in order.
func endOf(event int64) (statuses string, calls []string) {
	switch drill.FateOf(event) {
	case drill.Cancelled:
		return "undone: undone undone failed pending", []string{"book", "undo_book"}
	case drill.Declined:
		return "undone: undone undone undone undone", []string{"book", "pay", "undo_pay", "undo_book"}
	default:
		return "done: done done done done", []string{"book", "pay"}
	}
}

// approveSagas approves those that have stayed open.
func (c *cluster) approveSagas(events int64) {
	for i := int64(drill.SagaEvery); i <= events; i += drill.SagaEvery {
		if drill.FateOf(i) == drill.Open {
			c.await("an approval", func() error { return c.process("n0").do("/approve?trip=" + drill.TripOf(i)) })
		}
	}
}

func checkSagas(got drill.States, events int64) error {
	for i := int64(drill.SagaEvery); i <= events; i += drill.SagaEvery {
		trip := got.Trips[drill.TripOf(i)]
		if want, _ := endOf(i); trip.Statuses != want {
			return fmt.Errorf("saga %d is %q, want %q", i, trip.Statuses, want)
		}
	}
	if want := events / drill.SagaEvery; int64(len(got.Trips)) != want {
		return fmt.Errorf("got %d sagas, want %d", len(got.Trips), want)
	}
	return nil
}

// compareSagas checks the calls of the sagas.
func (c *cluster) compareSagas(got drill.States, events int64) {
	calls := c.readTries()
	var crossings drill.Crossings
	for i := int64(drill.SagaEvery); i <= events; i += drill.SagaEvery {
		id := drill.TripOf(i)
		if _, want := endOf(i); !slices.Equal(calls[id], want) {
			c.t.Fatalf("saga %s has made the calls %v, want %v", id, calls[id], want)
		}
		crossings.Add(got.Trips[id].BookedBy, got.Trips[id].PaidBy)
	}
	c.wantCrossings("sagas", events/drill.SagaEvery, crossings)
}

// readTries returns the calls of each saga in order. A try with another id counts as another call.
func (c *cluster) readTries() map[string][]string {
	text, err := os.ReadFile(filepath.Join(c.folder, drill.Tries))
	must(c.t, err)
	calls, seen := map[string][]string{}, map[string]bool{}
	for line := range strings.Lines(string(text)) {
		var trip, call string
		_, err := fmt.Sscan(line, &trip, &call)
		must(c.t, err)
		if !seen[line] {
			seen[line] = true
			calls[trip] = append(calls[trip], call)
		}
	}
	return calls
}
