package drill_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// The features of level 9 take part only if the old release has them.
func (c *cluster) hasLevel9() bool { return c.oldLevel >= 9 }

// readShelves lets each running member read the collections, whichever release owns them. A log must
// still have each row that any member has read before.
func (c *cluster) readShelves() {
	if !c.hasLevel9() {
		return
	}
	for _, id := range c.members {
		for n := range drill.Shelves {
			var got drill.Shelf
			c.await("the rows at "+id, func() (err error) {
				got, err = c.process(id).shelf(n)
				return err
			})
			known := c.shelved[n]
			if len(got.Log) < len(known) || !slices.Equal(got.Log[:len(known)], known) {
				c.t.Fatalf("shelf %d at %v: its %d rows do not begin with the %d that were read before",
					n, c.process(id), len(got.Log), len(known))
			}
			c.shelved[n] = got.Log
		}
	}
}

// awaitLevel9Back waits until the old release has ended postponed commands of the next, and has added to
// the pages of the lasting queue.
func (c *cluster) awaitLevel9Back() {
	if !c.hasLevel9() {
		return
	}
	paged := c.countPaged()
	c.await("the way back of postponed commands and pages", func() error {
		states, err := c.process("n0").states()
		if err != nil {
			return err
		}
		ended, added := crossingsOfParcels(states).NextToOld, c.countPaged()-paged
		if ended == 0 || added <= 0 {
			return fmt.Errorf("old has ended %d parcels of next, and paged %d commands", ended, added)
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

func crossingsOfParcels(states drill.States) (all drill.Crossings) {
	for _, parcel := range states.Parcels {
		all.Add(parcel.BegunBy, parcel.EndedBy)
	}
	return all
}

// compareLevel9 checks the queues, the postponed commands and the collections.
func (c *cluster) compareLevel9(events int64) {
	if !c.hasLevel9() {
		return
	}
	var got drill.States
	c.await("the desks and parcels", func() (err error) {
		if got, err = c.process("n0").states(); err != nil {
			return err
		}
		return checkDesksAndParcels(got, events)
	})
	c.wantCrossings("postponed commands", events/drill.ParcelEvery, crossingsOfParcels(got))

	for n := range drill.Shelves {
		c.await("the shelves", func() error {
			shelf, err := c.process("n0").shelf(n)
			if err != nil {
				return err
			}
			return checkShelf(n, shelf, events)
		})
	}
	c.readShelves()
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

// backupLocation returns the folder of the continuous backup of the entities, if they have one. Each
// store has its own, which both releases continue.
func (c *cluster) backupLocation() string {
	if c.shape != single || !c.hasLevel9() {
		return ""
	}
	return filepath.Join(c.folder, "backup-"+filepath.Base(c.stores[entities]))
}

// awaitBackup waits until a release can restore the present epoch from the continuous backup.
func (c *cluster) awaitBackup(release drill.Release) {
	if c.backupLocation() == "" {
		return
	}
	present, err := c.process("n0").status()
	must(c.t, err)
	c.await("the continuous backup", func() error {
		store := c.t.TempDir()
		out, err := c.trySheaf(release, "restore", "--json", "--from", c.backupLocation(), "--state", store)
		if err != nil {
			return err
		}
		var restored struct{ Epoch uint64 }
		must(c.t, json.Unmarshal(out, &restored))
		if restored.Epoch < present.Epoch {
			return fmt.Errorf("it has epoch %d, want %d", restored.Epoch, present.Epoch)
		}
		_, err = c.trySheaf(release, "verify", "--state", store)
		must(c.t, err)
		return nil
	})
}

func (c *cluster) awaitBackupForOld()  { c.awaitBackup(drill.Old) }
func (c *cluster) awaitBackupForNext() { c.awaitBackup(drill.Next) }
