package drill_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// awaitPages waits until the queue of the lasting desk has pages.
func (c *cluster) awaitPages() {
	c.await("the pages of a queue", func() error {
		if c.countPaged() == 0 {
			return errors.New("the lasting desk has none")
		}
		return nil
	})
}

// countPaged returns how many commands the old sheaf finds in the pages of the lasting desk.
func (c *cluster) countPaged() int {
	var desk struct {
		State struct{ Rows map[string]struct{ Len int } }
	}
	must(c.t, json.Unmarshal(c.sheafOnKey(drill.Old, "get", "Desk/"+drill.LastingDesk), &desk))
	return desk.State.Rows["(queue)"].Len
}

// sheafOnKey runs a command whose flags must precede a key, and returns its JSON.
func (c *cluster) sheafOnKey(release drill.Release, command, key string) (out []byte) {
	c.await("sheaf "+command, func() (err error) { // the program may collect the epoch that it reads
		out, err = c.trySheaf(release, command, "--json", "--state", c.stores[entities], key)
		return err
	})
	return out
}

// compareDesks checks the collections at each member.
func (c *cluster) compareDesks(got drill.States, events int64) {
	var parcels drill.Crossings
	for _, parcel := range got.Parcels {
		parcels.Add(parcel.BegunBy, parcel.EndedBy)
	}
	c.wantCrossings("postponed commands", events/drill.ParcelEvery, parcels)

	for _, id := range c.members {
		for n := range drill.Shelves {
			c.await("the shelves at "+id, func() error {
				shelf, err := c.process(id).shelf(n)
				if err != nil {
					return err
				}
				return checkShelf(n, shelf, events)
			})
		}
	}
	c.t.Logf("exact: %d commands in each of two long queues, and %d rows of logs",
		events/drill.FileEvery, events/drill.ShelveEvery)
}

func checkDesksAndParcels(got drill.States, events int64) error {
	var filed drill.Desk
	for i := int64(drill.FileEvery); i <= events; i += drill.FileEvery {
		filed.Count++
		filed.Sum += i
	}
	if want := (map[string]drill.Desk{drill.LastingDesk: filed, drill.BusyDesk: filed}); !maps.Equal(got.Desks, want) {
		return fmt.Errorf("the desks are %+v, want %+v", got.Desks, want)
	}

	for i := int64(drill.ParcelEvery); i <= events; i += drill.ParcelEvery {
		want := "sent, expired"
		if drill.Arrives(i) {
			want = "sent, received"
		}
		if parcel := got.Parcels[drill.TripOf(i)]; parcel.Log != want {
			return fmt.Errorf("parcel %d has %q, want %q", i, parcel.Log, want)
		}
	}
	return nil
}

// checkShelf fails unless a shelf has each of its events once, in rows that both releases have written.
func checkShelf(n int, got drill.Shelf, events int64) error {
	var want []int64
	bins := map[int64]int64{}
	for i := int64(drill.ShelveEvery); i <= events; i += drill.ShelveEvery {
		if drill.ShelfOf(i) == n {
			want = append(want, i)
			bins[drill.BinOf(i)] += i
		}
	}

	var shelved []int64
	rowsBy := map[drill.Release]int{}
	for i, row := range got.Log {
		if row.Seq != int64(i+1) {
			return fmt.Errorf("row %d of shelf %d has the number %d", i+1, n, row.Seq)
		}
		shelved = append(shelved, row.Event)
		rowsBy[row.By]++
	}
	slices.Sort(shelved) // they come from many accounts
	switch {
	case !slices.Equal(shelved, want):
		return fmt.Errorf("the %d rows of shelf %d are not its %d events", len(shelved), n, len(want))
	case !maps.Equal(got.Bins, bins):
		return fmt.Errorf("the bins of shelf %d are %v, want %v", n, got.Bins, bins)
	case rowsBy[drill.Old] == 0 || rowsBy[drill.Next] == 0:
		return fmt.Errorf("the rows of shelf %d are by %v, want some of each release", n, rowsBy)
	}
	return nil
}
