package explain

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
)

// Most of many timers, waiters or commands in a line are rows; see package work. A state counts all of
// them, and its Items have only those that were asked for.

// Unshelve adds the timers and the waiters that are rows, as far as [State.Explain] may list them. Those that it
// cannot read are only counted, and so are the rows of lines, whose first commands are always in the state.
func (s *State) Unshelve(read scan.RowsFunc) {
	for _, shelf := range []work.Place{work.Timers, work.Resting} {
		if s.work.Rows(shelf) == 0 {
			continue
		}
		var first []pending.Item
		_ = scan.EachRow(s.key, shelf, read, func(x pending.Item) bool { // see above
			first = append(first, x)
			return len(first) < mostItems
		})
		s.add(first...)
	}
}

// Find returns the item that has an id and has waited since some time; nil if there is none.
func (s *State) Find(id string, since int64, read scan.RowsFunc) (*pending.Item, error) {
	isMeant := func(x pending.Item) bool { return x.ID() == id && x.Since == since }
	if i := slices.IndexFunc(s.Items, isMeant); i >= 0 {
		return &s.Items[i], nil
	}
	return s.findRow(isMeant, read, work.Behind, work.Resting, work.Timers)
}

// fetchArrival lets [State.arrivalOf] find a command that is a row.
func (s *State) fetchArrival(step *pending.Item, read scan.RowsFunc) error {
	if s.arrivalOf(step) != nil {
		return nil
	}
	row, err := s.findRow(func(x pending.Item) bool { return isArrival(&x, step) }, read, work.Resting, work.Behind)
	if row != nil {
		s.add(*row)
	}
	return err
}

// findRow returns the first row of some shelves that matches, or nil.
func (s *State) findRow(
	matches func(pending.Item) bool, read scan.RowsFunc, shelves ...work.Place,
) (found *pending.Item, _ error) {
	for _, shelf := range shelves {
		if s.work.Rows(shelf) == 0 {
			continue
		}
		err := scan.EachRow(s.key, shelf, read, func(x pending.Item) bool {
			if matches(x) {
				found = new(x)
			}
			return found == nil
		})
		if err != nil || found != nil {
			return found, err
		}
	}
	return nil, nil
}

// add puts some rows among the items, which are in the order of their times.
func (s *State) add(rows ...pending.Item) {
	// The rows are read after the state, so some of its items may be among them by now.
	known := map[string]bool{}
	for i := range s.Items {
		known[s.Items[i].ID()] = true
	}
	for _, x := range rows {
		if !known[x.ID()] {
			s.Items = append(s.Items, x)
		}
	}
	slices.SortStableFunc(s.Items, func(a, b pending.Item) int { return cmp.Compare(a.At, b.At) })
	s.hold = holdIn(s.Items)
}

// summarizeRows speaks for an entity whose most telling items are rows that were not read.
func (s *State) summarizeRows(e *Entity) {
	onlyTimersShow := len(e.Pending) == 0 || e.Pending[0].rank() >= timerRank
	switch {
	case len(e.Sent) > 0: // that is worse
	case s.postponed > 0 && onlyTimersShow:
		e.Summary = Summary{Key: e.Key, Status: "waiting"}
		e.Doing = fmt.Sprintf("It has postponed %s.", counted(s.postponed, "command"))
	case s.itemCount > 0 && len(e.Pending) == 0:
		e.Status = "waiting"
		e.Doing = fmt.Sprintf("It has %s.", counted(s.itemCount, "pending item"))
	}
}
