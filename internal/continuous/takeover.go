package continuous

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
)

// This file decides whether a running program may become the writer of its location.

// writerKey is the object of a location that names the process which adds to it.
const writerKey = "writer"

var (
	errOtherWriter = errors.New("another program has begun to write there, or the location was emptied")
	errDeposed     = errors.New("another process has opened the store, and its backup is up to that one")
	errReplaced    = errors.New("another program continues this store from its backup, and lives")
	errEmptied     = errors.New("it was emptied: the store fills it again, but the older backups are lost")
)

// takeOver writes the name of this process into the location. A store that is refused writes at most a
// call, so it does not disturb the rightful writer.
func (w *writer) takeOver(ctx context.Context, rec *backend.Record) error {
	if err := w.to.mustNotBeGone(ctx, w.store); err != nil { // a write would make the directory again
		return err
	}
	hadPoints, err := lifecycle.HadPoints(ctx, w.store, w.to.name())
	if err != nil {
		return err
	}
	if err := lifecycle.MarkSeries(ctx, w.archive, hadPoints); err != nil {
		return err
	}
	newest, err := lifecycle.NewestReadable(ctx, w.archive)
	if err != nil {
		return err
	}
	if newest == nil && w.hasHeld && hadPoints {
		w.audit.note(errEmptied)
	}
	runs := w.runs.including(w.before)
	if err := w.mustBeFirst(ctx, runs, newest, rec); err != nil {
		w.letGo()
		return err
	}

	// The store must know of this run before a point names it, or the next start would be refused.
	joined := runs.joinedBy(w.self, newest)
	if !slices.Equal(joined, w.runs) {
		if err := joined.write(ctx, w.store); err != nil {
			return err
		}
	}
	w.runs = joined

	// Each takeover has a name of its own. A disk that was away for a while still has the earlier one,
	// and so is not taken for the place that has the known points.
	name := w.self.String() + " " + uuid.NewString()
	w.shared.change(func(f *sharedFacts) { f.began = rec })
	if err := w.hold(ctx, name); err != nil {
		return err
	}
	w.name = name
	return nil
}

// mustBeFirst returns an error unless the store has the newest point, and no other writer lives. That is
// errReplaced if one lives that has the same history: of two such programs, only the writer may go on.
func (w *writer) mustBeFirst(ctx context.Context, runs lineage, newest *lifecycle.Point, rec *backend.Record) error {
	refusal := w.admit(ctx, runs, newest, rec)
	if newest == nil || w.to.locks() {
		return refusal
	}
	if refusal == nil {
		return w.mustBeAlone(ctx, runs)
	}

	// The store lacks the newest point. If the program that has made that lives, this one must end.
	if errors.Is(refusal, lifecycle.ErrOccupied) && w.isKin(ctx, newest, rec.Identity) {
		if heard, _ := w.callRoll(ctx, w.isHome); heard == answered {
			return errReplaced
		}
	}
	return refusal
}

// mustBeAlone is for a store that has the newest point. It may be a copy of one whose program is idle.
func (w *writer) mustBeAlone(ctx context.Context, runs lineage) error {
	if w.hasHeld { // whoever has come since has made no point, and this store may have more
		return nil
	}

	// An idle writer of release v0.7.0 has no roll, and would not answer.
	found, name, err := findWriter(ctx, w.archive)
	if err != nil || found.Writer != name && runs.hasWriter(name) {
		return err
	}
	heard, err := w.callRoll(ctx, func(r roll) bool { return w.isHome(r) && runs.hasWriter(r.Writer) })
	switch heard {
	case answered:
		return errReplaced
	case writing:
		return errOtherWriter
	default:
		return err
	}
}

func (w *writer) callRoll(ctx context.Context, isHome func(roll) bool) (presence, error) {
	w.letGo() // or it would answer its own call
	w.isCalling.Store(true)
	defer w.isCalling.Store(false)
	return caller{archive: w.archive, isHome: isHome}.call(ctx)
}

// isHome reports whether the writer of a roll had the folder whose lock this process has now.
func (w *writer) isHome(r roll) bool { return r.Home != "" && r.Home == w.home }

// hasWriter reports whether a name under writerKey is that of one of the runs.
func (l lineage) hasWriter(name string) bool {
	return slices.ContainsFunc(l, func(r run) bool { return strings.HasPrefix(name, r.ID.String()) })
}

// isKin reports whether a point and a store have a history in common.
func (w *writer) isKin(ctx context.Context, p *lifecycle.Point, store backend.Identity) bool {
	isOurs := func(id uuid.UUID) bool { return id == store.Store || store.Continues(id) }
	if isOurs(p.Store) {
		return true
	}
	rec, err := p.Record(ctx, w.archive)
	if err != nil {
		return false
	}
	for theirs := rec.Identity.Parent; theirs != nil; theirs = theirs.Parent {
		if id, err := uuid.Parse(theirs.URL); err == nil && isOurs(id) {
			return true
		}
	}
	return false
}

// admit follows a look at the location, and returns an error unless this process may continue the
// newest point there. The record is the newest that the process knows.
func (w *writer) admit(ctx context.Context, runs lineage, point *lifecycle.Point, rec *backend.Record) error {
	if err := w.mustNotBeDeposed(ctx, rec); err != nil {
		return err
	}
	return runs.admit(ctx, point, w.store, rec.Identity)
}

// mustNotBeDeposed looks at the store itself. If two processes have had its lock, the first may not know
// that yet. It would take its successor's points for those of another store, and the pieces of the next
// one for garbage.
func (w *writer) mustNotBeDeposed(ctx context.Context, rec *backend.Record) error {
	_, newest, err := backend.OpenReader(ctx, w.store)
	if err != nil {
		return err
	}
	if newest.Term > rec.Term && newest.Coordinator.Incarnation != w.self {
		return errDeposed
	}
	return nil
}

// mustBeWriter returns errOtherWriter unless the location names this process.
func (w *writer) mustBeWriter(ctx context.Context) error {
	name, err := w.archive.Get(ctx, writerKey, backend.Range{})
	if errors.Is(err, backend.ErrNotFound) || err == nil && (w.name == "" || string(name) != w.name) {
		return errOtherWriter
	}
	return err
}
