package drill_test

import (
	"errors"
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

// awaitSagaOfNext waits until the next release has begun a saga that the old one can soon finish.
func (c *cluster) awaitSagaOfNext() {
	c.await("a saga of the next release", func() error {
		states, err := c.process("n0").states()
		if err != nil {
			return err
		}
		for _, trip := range states.Trips {
			if trip.Fate == drill.Paid && trip.BookedBy == drill.Next && trip.PaidBy == "" {
				return nil
			}
		}
		return errors.New("none is open")
	})
}

// compareSagas approves the sagas that have stayed open, and waits for the right end of all.
func (c *cluster) compareSagas(events int64) {
	var begun []int64
	for i := int64(drill.SagaEvery); i <= events; i += drill.SagaEvery {
		begun = append(begun, i)
		if drill.FateOf(i) == drill.Open {
			c.await("an approval", func() error { return c.process("n0").do("/approve?trip=" + drill.TripOf(i)) })
		}
	}
	trips := c.awaitTrips(begun)
	calls := c.readTries()
	var crossings drill.Crossings
	for _, i := range begun {
		id := drill.TripOf(i)
		if _, want := endOf(i); !slices.Equal(calls[id], want) {
			c.t.Fatalf("saga %s has made the calls %v, want %v", id, calls[id], want)
		}
		crossings.Add(trips[id].BookedBy, trips[id].PaidBy)
	}
	c.wantCrossings("sagas", int64(len(begun)), crossings)
}

func (c *cluster) awaitTrips(begun []int64) map[string]drill.Trip {
	var got drill.States
	c.await("the sagas", func() (err error) {
		got, err = c.process("n0").states()
		if err != nil {
			return err
		}
		for _, i := range begun {
			trip := got.Trips[drill.TripOf(i)]
			if want, _ := endOf(i); trip.Statuses != want {
				return fmt.Errorf("saga %d is %q, want %q", i, trip.Statuses, want)
			}
		}
		if len(got.Trips) != len(begun) {
			return fmt.Errorf("got %d sagas, want %d", len(got.Trips), len(begun))
		}
		return nil
	})
	return got.Trips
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
