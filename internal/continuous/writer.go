package continuous

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/record/recent"
)

// writerKey is the object of a location that names the process which adds to it.
const writerKey = "writer"

// listEvery is how often a busy writer lists the location. That finds the pieces that a failed request
// has left, and those that somebody has deleted, which the next point then copies again.
const listEvery = time.Hour

// One step deletes at most so much, so that the next point is not late. Both are several times what a
// step adds.
const (
	pointsPerStep = 3
	piecesPerStep = 256
)

var (
	errOtherWriter = errors.New("another program has begun to write there, or the location was emptied")
	errDeposed     = errors.New("another process has opened the store, and its backup is up to that one")
)

// writer adds points to the location. One goroutine uses it.
type writer struct {
	to     location
	store  backend.Objects
	ledger *backend.Ledger
	self   uuid.UUID
	runs   lineage
	before run // see runBefore

	archive backend.Objects // nil while the location is not open
	release func()
	name    string // what this process last wrote under writerKey

	series    *lifecycle.Series  // nil until the location is claimed, and after it has failed
	known     []*lifecycle.Point // of the last series, so that a claim need not read them again
	listed    time.Time          // when the series was read
	announced bool               // the store has heard of the series since then
}

// follow notes the end of the run before this one, while the store still has its records.
func (w *writer) follow(ctx context.Context, rec *backend.Record) {
	w.before = runBefore(ctx, w.ledger, rec)
	corrected := w.runs.correctedBy(w.before)
	if len(corrected) > 0 { // an empty lineage says that no backup was ever made
		corrected = corrected.including(w.before)
	}
	if !slices.Equal(corrected, w.runs) {
		w.runs = corrected
		_ = corrected.write(ctx, w.store) // takeOver writes it too
	}
}

// prepare makes sure that this process may add a point now.
func (w *writer) prepare(ctx context.Context, rec *backend.Record) error {
	// A full disk must not stop the copy, and the next step tries again.
	_ = w.runs.writeIfLost(ctx, w.store)

	if w.series == nil || time.Since(w.listed) >= listEvery {
		if err := w.claim(ctx, rec); err != nil {
			return err
		}
	}
	return w.mustBeWriter(ctx)
}

// copy follows prepare, and makes sure that the newest point is that of a record.
func (w *writer) copy(ctx context.Context, rec *backend.Record, progress lifecycle.Progress) error {
	if w.series.Holds(rec) {
		return nil
	}
	copied := func(key string) bool { return w.series.Has(rec.Identity.Store, key) }
	from, err := readAhead(ctx, w.store, rec, copied)
	if err != nil {
		return err
	}
	store := &lifecycle.Store{Objects: from, Ledger: w.ledger, Newest: rec}
	if err := w.series.Add(ctx, store, w.self, progress); err != nil {
		return err
	}
	return w.mustBeWriter(ctx) // the copy may have taken long, and tidy deletes: see rule 3
}

// claim makes this process the writer of the location, and reads what that holds.
func (w *writer) claim(ctx context.Context, rec *backend.Record) (err error) {
	w.forget()
	if w.archive == nil {
		if err := w.to.mustNotBeGone(ctx, w.store); err != nil {
			return err
		}
		if w.archive, w.release, err = w.to.open(ctx, lifecycle.Creating); err != nil {
			return err
		}
	}
	if err := w.mustBeWriter(ctx); errors.Is(err, errOtherWriter) {
		w.known = nil // other points may have their numbers now
		if err := w.takeOver(ctx, rec); err != nil {
			return err
		}
	} else if err != nil {
		return err
	}

	// Each copy is verified. With the cache, that costs no request unless the piece is large.
	cache := new(recent.Cache)
	series, err := lifecycle.ReadSeries(ctx, cache.Reading(cache.Writing(w.archive)), w.known)
	if err != nil {
		return err
	}
	// The writer before may have added a point until it saw the new name.
	if err := w.admit(ctx, w.runs, series.Newest(), rec); err != nil {
		return err
	}
	w.series, w.listed, w.announced = series, time.Now(), false
	return nil
}

// takeOver writes the name of this process into the location. A store that is refused writes nothing,
// so it does not disturb the rightful writer.
func (w *writer) takeOver(ctx context.Context, rec *backend.Record) error {
	if err := lifecycle.MarkSeries(ctx, w.archive); err != nil {
		return err
	}
	newest, err := lifecycle.NewestOfSeries(ctx, w.archive)
	if err != nil {
		return err
	}
	runs := w.runs.including(w.before)
	if err := w.admit(ctx, runs, newest, rec); err != nil {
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
	w.name = w.self.String() + " " + uuid.NewString()
	return w.archive.Put(ctx, writerKey, []byte(w.name))
}

// admit follows a look at the location, and returns an error unless this process may continue the
// newest point there. The record is the newest that the process knows.
//
// If two processes have had the lock, the first may not know yet that it is deposed. It would take its
// successor's points for those of another store, and the pieces of the next one for garbage.
func (w *writer) admit(ctx context.Context, runs lineage, point *lifecycle.Point, rec *backend.Record) error {
	_, newest, err := backend.OpenReader(ctx, w.store)
	if err != nil {
		return err
	}
	if newest.Term > rec.Term && newest.Coordinator.Incarnation != w.self {
		return errDeposed
	}
	return runs.admit(ctx, point, w.store, rec.Identity)
}

// mustBeWriter returns errOtherWriter unless the location names this process.
func (w *writer) mustBeWriter(ctx context.Context) error {
	name, err := w.archive.Get(ctx, writerKey, backend.Range{})
	if errors.Is(err, backend.ErrNotFound) || err == nil && (w.name == "" || string(name) != w.name) {
		return errOtherWriter
	}
	return err
}

// tidy follows a copy that has succeeded. It thins the points out, and reports whether more is to do.
func (w *writer) tidy(ctx context.Context, rec *backend.Record) (more bool, err error) {
	if needsRenewal(w.series.Points(), time.Now()) {
		if err := w.series.Renew(ctx, time.Now()); err != nil {
			return true, fmt.Errorf("publish the newest backup again: %w", err)
		}
		if err := w.mustBeWriter(ctx); err != nil { // as after each point: see rule 3
			return true, err
		}
	}
	for range pointsPerStep {
		p := surplus(w.series.Points(), time.Now())
		if p == nil {
			break
		}
		if err := w.series.Drop(ctx, p); err != nil {
			return true, fmt.Errorf("delete the old backup %d: %w", p.Number, err)
		}
	}
	if more, err = w.series.Sweep(ctx, piecesPerStep); err != nil {
		return true, fmt.Errorf("delete the objects of old backups: %w", err)
	}
	if !w.announced {
		store := &lifecycle.Store{Objects: w.store, Newest: rec}
		if err := w.series.Announce(ctx, store, w.to.name()); err != nil {
			return true, err
		}
		w.announced = true
	}
	return more, nil
}

// failed follows the error of any other method.
func (w *writer) failed(err error) {
	if !collected(err) { // if only the store has moved on, the series is still right
		w.close()
	}
}

// forget drops the series, so that the next step reads the location again.
func (w *writer) forget() {
	if w.series != nil {
		w.known, w.series = w.series.Points(), nil
	}
}

// close releases the location. The next step opens it again, and so finds a disk that was mounted since.
func (w *writer) close() {
	w.forget()
	if w.archive != nil {
		w.release()
		w.archive = nil
	}
}
