package continuous

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/sidecar"
)

// This file decides whether the history of a store has a point. As long as the store has a record with
// the point's number, that record decides. After its collection, a lineage does.
//
// Suppose that a disk is copied at record 100, the program goes on, and its backup reaches record 200.
// The copy is started while the bucket is down, and comes to record 300. It has the same id and a
// higher number, and its own record 200 has long been collected. So the store remembers how far it has
// the records of each process: the copy has those of the first one up to 100, and is refused.

// run is a process that has added to the backup, or was about to.
type run struct {
	ID      uuid.UUID `json:"run"`               // its incarnation, which its points name
	Through uint64    `json:"through,omitempty"` // its last record in this store; 0 until the next start
}

// lineage is the runs of a store, oldest first.
type lineage []run

// mostRuns bounds a lineage. Beyond it, the oldest runs go, except that of the newest point.
const mostRuns = 16

func readLineage(ctx context.Context, store backend.Objects) (lineage, error) {
	l, err := sidecar.Read[lineage](ctx, store, layout.BackupRuns)
	if err != nil {
		return nil, fmt.Errorf("read %s of the store: %w", layout.BackupRuns, err)
	}
	return l, nil
}

func (l lineage) write(ctx context.Context, store backend.Objects) error {
	if err := sidecar.Write(ctx, store, layout.BackupRuns, l); err != nil {
		return fmt.Errorf("write %s of the store: %w", layout.BackupRuns, err)
	}
	return nil
}

// writeIfLost writes the lineage again if the store has none. An instance whose folder was emptied
// writes its state again from memory, and the next start would take that for an older copy.
func (l lineage) writeIfLost(ctx context.Context, store backend.Objects) error {
	stored, err := readLineage(ctx, store)
	if err != nil || len(stored) > 0 || len(l) == 0 {
		return err
	}
	return l.write(ctx, store)
}

// endedAt returns the lineage at a start that has found a record.
func (l lineage) endedAt(found *ledger.Record) lineage {
	ended := slices.Clone(l)
	for i, r := range ended {
		switch {
		case r.ID == found.Coordinator.Incarnation:
			// This replaces an earlier number. A second process may have noted that while the run went on.
			ended[i].Through = found.Seq
		case r.Through == 0: // a rollback, or a process that could not write the lineage, has begun a term since
			ended[i].Through = max(found.Term, 2) - 1
		}
	}
	return ended
}

// mostBetween bounds the search for the last record of a run, which may precede those of tools.
const mostBetween = 8

// runBefore returns the process before the term of a record, with its true end; zero if the store does
// not tell. If two processes have had the lock, that one went on after its successor had read the lineage.
func runBefore(ctx context.Context, ledger *ledger.Ledger, rec *ledger.Record) run {
	for back := uint64(1); back <= min(mostBetween, rec.Term); back++ {
		before, err := ledger.Read(ctx, rec.Term-back)
		if err != nil {
			break // as a rule it is collected, so this was done long ago
		}
		if before.Writer == before.Coordinator { // or else an older copy may have a record of its own with that number
			return run{before.Writer.Incarnation, before.Seq}
		}
	}
	return run{}
}

// correctedBy returns the lineage with the true end of one of its runs.
func (l lineage) correctedBy(ended run) lineage {
	corrected := slices.Clone(l)
	for i, r := range corrected {
		if r.ID == ended.ID && r.Through != 0 {
			corrected[i].Through = max(r.Through, ended.Through)
		}
	}
	return corrected
}

// including returns the lineage with a run that it may have lost: of two processes that have had the
// lock, each may have written it without the other.
func (l lineage) including(ended run) lineage {
	if ended.Through == 0 || slices.ContainsFunc(l, func(r run) bool { return r.ID == ended.ID }) {
		return l
	}
	return append(slices.Clip(l), ended)
}

// joinedBy returns the lineage with the present process, which continues a point or nil.
func (l lineage) joinedBy(self uuid.UUID, continued *lifecycle.Point) lineage {
	var joined lineage
	for i, r := range l {
		// The recent runs stay too, since the last point of a killed process may still arrive.
		if r.ID != self && (len(l)-i < mostRuns-1 || continued != nil && r.ID == continued.Run) {
			joined = append(joined, r)
		}
	}
	return append(joined, run{ID: self})
}

// has reports whether the history of a store has a point.
func (l lineage) has(p *lifecycle.Point, store ledger.Identity) bool {
	i := slices.IndexFunc(l, func(r run) bool { return r.ID == p.Run })
	if i >= 0 && (l[i].Through == 0 || p.Last <= l[i].Through) {
		return true
	}
	// A restored store has no lineage at first, but names the record that it was made of. It must be
	// that very record: a higher number may be that of an old copy, which was then rolled back.
	for parent := store.Parent; parent != nil; parent = parent.Parent {
		if parent.URL == p.Store.URN() && parent.Seq == p.Last {
			return true
		}
	}
	return false
}

// admit returns [lifecycle.ErrOccupied] unless a store may add to a location with a newest point or nil.
func (l lineage) admit(
	ctx context.Context, newest *lifecycle.Point, objects backend.Objects, store ledger.Identity,
) error {
	if newest == nil {
		return nil
	}

	// A fork has some records of its original, and an adopted copy its lineage too. So the id comes first.
	isHeir, err := newest.IsInheritedBy(ctx, objects, store)
	if err != nil {
		return err
	}
	if !isHeir {
		return notContinued(newest,
			"it is a fork, an adopted copy or another store, or another program has taken the location over")
	}

	has, known := newest.IsIn(ctx, objects)
	if !known {
		has = l.has(newest, store)
	}
	switch {
	case has:
		return nil
	case newest.Store == store.Store:
		return notContinued(newest, "it is an older copy of that store, or a copy has run with this setting")
	}
	return notContinued(newest, "it was restored from an earlier backup")
}

// notContinued refuses a store. The backup may be that of a trial, so no remedy replaces the store.
func notContinued(newest *lifecycle.Point, why string) error {
	const text = "the store does not continue %s, since %s: for a trial, remove state.backup; to keep this store, " +
		"give it a new state.backup; to see what that backup holds, restore it into another directory"
	return occupiedError(fmt.Sprintf(text, describe(newest), why))
}

// occupiedError is a [lifecycle.ErrOccupied] with a text of its own.
type occupiedError string

func (e occupiedError) Error() string { return string(e) }
func (e occupiedError) Unwrap() error { return lifecycle.ErrOccupied }

func describe(p *lifecycle.Point) string {
	return fmt.Sprintf("backup %d of app %q, as of %s", p.Number, p.App, p.Time.Format(time.RFC3339))
}

// WasMade reports whether a store has, or once had, a continuous backup.
func WasMade(ctx context.Context, store backend.Objects) (bool, error) {
	l, err := readLineage(ctx, store)
	return len(l) > 0, err
}
