package lifecycle

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// A reader such as an export may take longer than a running program keeps an epoch. So it holds its
// epoch by a pin, which differs from that of a copy (see hold.go) in three ways:
//
//   - It has a random name, so no reader takes that of another.
//   - It expires unless it is renewed, and gives way to erasing and to a full disk. So a reader that is
//     killed, or hangs, keeps nothing for long.
//   - It is optional. A reader that cannot write goes on without it, and fails only if the epoch is
//     collected. Nothing is written to a store on which no program seems to run.

const (
	holdPrefix = "reading-"
	// holdLife leaves room for a reader whose clock differs from the program's.
	holdLife  = 30 * time.Minute
	renewHold = 5 * time.Minute
	// mostHolds is the number of pins that readers may have. They also leave so many places free, since a
	// pin that finds none takes that of the oldest savepoint. A further reader has no pin.
	mostHolds = 16

	// A program may be at work if the newest record is younger than recentRecord. Otherwise a reader looks
	// for a newer one after each lookForWriter.
	recentRecord  = time.Minute
	lookForWriter = 250 * time.Millisecond
	// holdTime bounds each write, which a store may refuse only after many tries.
	holdTime = 15 * time.Second
)

// Hold keeps an epoch from collection while a tool reads it.
type Hold struct {
	place  backend.Config
	writer vnode.Member
	name   string

	stop    context.CancelFunc
	keeping sync.WaitGroup

	// The goroutine owns these until it has ended.
	rec    *ledger.Record
	pinned bool  // the pin may be in the store
	lapse  error // why the epoch was not held all the time
}

// HoldAt returns the record of a moment, and keeps it until [Hold.Release]. The store was opened from
// the place, for reading.
func (s *Store) HoldAt(
	ctx context.Context, place backend.Config, m Moment, tool string,
) (*ledger.Record, *Hold, error) {
	rec, err := s.At(ctx, m)
	if err != nil {
		return nil, nil, err
	}
	h := &Hold{place: place, writer: NewWriter(tool), name: holdPrefix + strings.ToLower(rand.Text()[:12]), rec: rec}
	background, stop := context.WithCancel(ctx)
	h.stop = stop
	newest := s.Newest
	switch {
	case m.Pin != "" || rec.Epoch == 0: // it is kept, or has nothing to lose
	case time.Since(newest.Time) < recentRecord && newest.Coordinator != (vnode.Member{}): // a new copy has none
		h.lapse = h.take(ctx, m == Moment{})
		rec = h.rec
		h.keeping.Go(func() { h.renew(background) })
	default:
		h.keeping.Go(func() {
			if awaitWriter(background, s.Ledger, newest) {
				h.lapse = h.take(background, false)
				h.renew(background)
			}
		})
	}
	return rec, h, nil
}

// awaitWriter reports true once the ledger has a newer record, and false when ctx ends.
func awaitWriter(ctx context.Context, ledger *ledger.Ledger, known *ledger.Record) bool {
	for backoff.Pause(ctx, lookForWriter) == nil {
		// The reader itself reports a store that fails.
		if newest, err := ledger.Newest(ctx, known); err == nil && newest.Seq > known.Seq {
			return true
		}
	}
	return false
}

// take makes the pin. If nothing is read yet and any newer epoch will do, it takes the newest one,
// which no program can have collected meanwhile.
func (h *Hold) take(ctx context.Context, newer bool) error {
	return h.amend(ctx, func(n, newest *ledger.Record) error {
		if n.Identity.Format < layout.Level11 { // the pin would raise it, and so shut the running release out
			return errors.New("the format of the store is too old for a savepoint that expires")
		}

		// Only a running program drops the pins of killed readers, so they might use up the places.
		now := vnode.Millis(time.Now().UnixMilli())
		n.Pins = slices.DeleteFunc(n.Pins, func(p backend.Pin) bool { return isHold(p) && p.Until < now })
		holds := slices.DeleteFunc(slices.Clone(n.Pins), func(p backend.Pin) bool { return !isHold(p) })
		if len(holds) >= mostHolds || len(n.Pins) >= layout.MaxPins-mostHolds {
			return errors.New("the store has too many savepoints")
		}
		if newer {
			h.rec = newest
		}
		if err := ledger.WithPinUntil(n, h.name, h.rec, endOfHold()); err != nil {
			return err
		}
		h.pinned = true // also if the outcome of the write stays unknown
		return nil
	})
}

func isHold(p backend.Pin) bool { return p.Until != 0 && strings.HasPrefix(p.Name, holdPrefix) }

func endOfHold() vnode.Millis { return vnode.Millis(time.Now().Add(holdLife).UnixMilli()) }

var errGaveWay = errors.New("its savepoint was dropped, as for erasing or on a full disk")

// renew prolongs the pin until ctx ends. It never makes a new one, which would hold erasing back.
func (h *Hold) renew(ctx context.Context) {
	for h.lapse == nil && backoff.Pause(ctx, renewHold) == nil {
		err := h.amend(ctx, func(n, _ *ledger.Record) error {
			at := slices.IndexFunc(n.Pins, func(p backend.Pin) bool { return p.Name == h.name })
			if at < 0 {
				return errGaveWay
			}
			n.Pins[at].Until = endOfHold()
			return nil
		})
		if errors.Is(err, errGaveWay) { // after another error, the pin outlasts several more tries
			h.lapse = err
		}
	}
}

// Release drops the pin, also if ctx has ended. The first result says why the epoch was not held all the
// time, and the second why the pin stays.
func (h *Hold) Release(ctx context.Context) (lapse, stays error) {
	h.stop()
	h.keeping.Wait()
	if !h.pinned {
		return h.lapse, nil
	}
	ctx = layout.FreeingRoom(context.WithoutCancel(ctx))
	err := h.amend(ctx, func(n, _ *ledger.Record) error { return ledger.WithoutPin(n, h.name) })
	switch {
	case errors.Is(err, backend.ErrNoPin):
		return cmp.Or(h.lapse, errGaveWay), nil
	case err != nil && h.lapse == nil:
		return nil, fmt.Errorf("savepoint %s stays until it expires, in at most %v: %w", h.name, holdLife, err)
	}
	return h.lapse, nil
}

// amend opens the store only for this write, so that a reader without the right to write never needs to.
func (h *Hold) amend(ctx context.Context, change func(n, newest *ledger.Record) error) error {
	if err := checkOwner(h.place); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, holdTime)
	defer cancel()
	return InStore(ctx, h.place, Beside, func(s *Store) error {
		if err := s.Ledger.CheckEnd(ctx, s.Newest); err != nil { // a new record would hide the loss
			return err
		}
		_, err := s.Ledger.Amend(ctx, h.writer, s.Newest, change)
		_ = s.Ledger.Close(ctx) // an error costs only the hint
		return err
	})
}
