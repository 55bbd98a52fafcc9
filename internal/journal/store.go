package journal

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/ledger"
	harm "github.com/sheaf-go/sheaf/internal/record/damage"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/record/repair"
	"github.com/sheaf-go/sheaf/vnode"
)

// Patience is how long a call that needs an epoch waits for a source to be attached.
const Patience = 3 * time.Second

// DiskOf returns the disk of a store's journal; nil if the store is in no directory.
func DiskOf(c backend.Config) Disk {
	dir, onDisk := c.LocalDir()
	if !onDisk {
		return nil
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return nil
	}
	return Beside(abs)
}

// IDOf returns the id of a store's journal; 0 if it has none.
func IDOf(rec *ledger.Record) uint64 { return rec.Journal.ID }

// Leave makes a new record one of a store without a journal.
func Leave(n *ledger.Record) { n.Journal = layout.Journal{} }

// CheckLedger returns an error if a place has the files of a journal and no ledger. A new store would take their place.
// The disk may be nil.
func CheckLedger(ctx context.Context, d Disk, objects backend.Objects) error {
	if d == nil {
		return nil
	}
	f, err := d.Open("0", false)
	if err != nil {
		return nil //nolint:nilerr // if a record names the journal, Open reports it
	}
	start := make([]byte, len(magic))
	if _, _ = f.ReadAt(start, 0); f.Close() == nil && string(start) == magic {
		if _, _, err := ledger.OpenReader(ctx, objects); errors.Is(err, backend.ErrEmpty) {
			return fmt.Errorf("%w: put the folder ledger back; or to begin a new store, remove the folder %s",
				missingRecord(0), folder)
		}
	}
	return nil
}

// End takes the journal from a store, with any notes that it has. The caller has the store to itself.
func End(ctx context.Context, d Disk, l *ledger.Ledger, writer vnode.Member, newest *ledger.Record) error {
	_, err := l.Amend(ctx, writer, newest, func(n, _ *ledger.Record) error {
		Leave(n)
		repair.BeginLineage(n)
		return nil
	})
	if err != nil {
		return fmt.Errorf("end the write-ahead log: %w", err)
	}
	if d != nil {
		_ = d.Remove() // without the id, the files mean nothing
	}
	return nil
}

// Reader reads the journal of a store that a program may run meanwhile.
type Reader struct {
	Disk    Disk            // nil if the store is in no directory
	Objects backend.Objects // of the store, in which a copy of that directory has the files
	// Newest returns the newest record, given an earlier one.
	Newest func(ctx context.Context, known *ledger.Record) (*ledger.Record, error)

	KeepValues bool // see [Unsealed].Values
}

func (r Reader) disk(ctx context.Context) Disk {
	if r.Disk == nil {
		return copied{ctx, r.Objects}
	}
	return r.Disk
}

var errOnlyLocal = fmt.Errorf(`%w, and only state.backend = "local" can read it: `+
	"start the program once with that, and close it", backend.ErrJournal)

// EndReplaced takes the journal from a store if epochs have replaced all its notes, so that another
// backend can open it. It returns the newest record. Several members may call it at once.
func (r Reader) EndReplaced(
	ctx context.Context, l *ledger.Ledger, writer vnode.Member, newest *ledger.Record,
) (*ledger.Record, error) {
	// A program that runs although its locks do not show it must not answer after the look.
	if d := r.disk(ctx); !d.Held() {
		if err := d.Revoke(); err != nil {
			return nil, fmt.Errorf("end the write-ahead log: %w", err)
		}
	}
	found, looked, err := r.Look(ctx, newest)
	switch {
	case harm.Is(err):
		return nil, fmt.Errorf("%w (%w)", errOnlyLocal, err)
	case err != nil: // the next try may find that the notes are replaced
		return nil, fmt.Errorf("read the write-ahead log: %w", err)
	case IDOf(looked) == 0:
		return l.NewestDurable(ctx, newest)
	case len(found.Pending) > 0 || r.disk(ctx).Held():
		return nil, errOnlyLocal
	}
	newest, err = l.Amend(ctx, writer, newest, func(n, _ *ledger.Record) error {
		if IDOf(n) != 0 && (n.Term != looked.Term || IDOf(n) != IDOf(looked)) {
			return errOnlyLocal // a program has begun to write since the look
		}
		Leave(n)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("end the write-ahead log: %w", err)
	}
	_ = r.disk(ctx).Remove() // without the id, the files mean nothing
	return newest, nil
}

// Look returns the notes that no epoch has replaced, and the record by which that is so. They hold every answer that
// was given before the record known was found. Unless a program runs, Look also checks that the journal is whole.
func (r Reader) Look(ctx context.Context, known *ledger.Record) (*Unsealed, *ledger.Record, error) {
	id := IDOf(known)
	if id == 0 {
		return &Unsealed{}, known, nil
	}
	r.Disk = r.disk(ctx)
	held := r.Disk.Held()
	files, unread := open(r.Disk, known, false)
	var all []frame
	if unread == nil {
		all, unread = readFrames(files, id)
		if unread != nil && held { // erasing may have moved the only frames to the file that was read first
			all, unread = readFrames(files, id)
		}
		unread = errors.Join(unread, closeAll(files[:]))
	}
	rec, err := r.Newest(ctx, known) // at least the one that the newest frame names
	switch {
	case err != nil:
		return nil, nil, err
	case IDOf(rec) != id: // the program has closed meanwhile
		return &Unsealed{}, rec, nil
	case unread != nil:
		return nil, nil, unread
	}
	found, err := unsealedIn(all, rec, !held && !r.Disk.Held())
	if err == nil && r.KeepValues {
		found.Values, err = valuesIn(all, rec)
	}
	return found, rec, err
}

// ErrStopped is the error of [Reader.Settle] for a store whose program has crashed.
var ErrStopped = fmt.Errorf("%.0wthe store was not closed cleanly, and its write-ahead log may hold acknowledged "+
	"writes: start the program once, in the release that wrote them and with its sources, and close it",
	backend.ErrJournal)

// SealPatience is how long [Reader.Settle] waits for a program that runs. Only that program knows why it seals nothing:
// the store does not show that an attached source fails.
const SealPatience = 30 * time.Second

var errNoSeal = fmt.Errorf(
	"%w, and its program has not committed them within %v: do what its log or Status.Problems says, and try again",
	backend.ErrJournal, SealPatience)

// Settle returns a record that has sealed every answer that was given before the record known was found. It waits for
// the program's next epoch if it must. If none will come, the error is [ErrStopped], or after some patience an
// [*UnreadError], or after [SealPatience] another [backend.ErrJournal]. The record is then the newest.
func (r Reader) Settle(ctx context.Context, known *ledger.Record, patience time.Duration) (*ledger.Record, error) {
	found, rec, err := r.Look(ctx, known)
	if err != nil {
		return nil, err
	}
	var refusal error // counts only if one more look finds no seal, since a look may take long
	for began, id := time.Now(), IDOf(rec); IDOf(rec) == id && !found.Pending.Prune(rec); {
		switch unread, waited := Unattached(rec, &found.Claims), time.Since(began); {
		case refusal != nil:
			return rec, refusal
		case !r.disk(ctx).Held():
			refusal = ErrStopped
		case unread != nil && waited >= patience:
			return rec, unread
		case waited >= SealPatience:
			refusal = errNoSeal
		default:
			if err := backoff.Pause(ctx, min(waited/4+time.Millisecond, 100*time.Millisecond)); err != nil {
				return nil, fmt.Errorf("wait for a checkpoint that commits the writes in the write-ahead log: %w", err)
			}
		}
		if rec, err = r.Newest(ctx, rec); err != nil {
			return nil, err
		}
	}
	return rec, nil
}
