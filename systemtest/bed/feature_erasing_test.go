//go:build slow

package bed_test

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/erase"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	notes "github.com/sheaf-go/sheaf/internal/record/sidecar"
)

// erasing gives all processes the shortest state.erase_after, and the operator asks for more rounds in
// mid-run. None may cost a state, a message or a pin. After a last one, no earlier object may be left.
var erasing = feature{"erasing", func(r *pipeline) { r.erases = true }}

// mayErase perhaps runs sheaf erase on one app, and does not wait. Or it cancels what runs.
func (r *pipeline) mayErase() {
	if !r.erases || r.failed() || r.plan.draw(2) != 0 {
		return
	}
	if s := oneOf(r.plan, r.stages()...); r.plan.draw(3) == 0 {
		s.cancelErasing()
	} else {
		s.askToErase(false)
	}
}

func (s *stage) cancelErasing() {
	err := s.inStore(func(ctx context.Context, store *lifecycle.Store) error {
		_, err := store.Ledger.Amend(ctx, lifecycle.NewWriter("erase"), store.Newest, func(n, _ *ledger.Record) error {
			if !erase.Cancel(n) {
				return errors.New("no round runs")
			}
			return nil
		})
		return err
	})
	s.tracef("CANCEL ERASING %s: %v", s.name, err)
}

// askToErase returns the record with the request; nil if there is none.
func (s *stage) askToErase(unpin bool) (asked *ledger.Record) {
	err := s.inStore(func(ctx context.Context, store *lifecycle.Store) (err error) {
		change := func(n, _ *ledger.Record) error {
			if unpin {
				n.Pins = nil
			}
			erase.Ask(n)
			return nil
		}
		asked, err = store.Ledger.Amend(ctx, lifecycle.NewWriter("erase"), store.Newest, change)
		return err
	})
	s.tracef("ERASE %s: %v", s.name, err)
	return asked
}

// eraseAll drops the pins and erases, the reader of a feed first.
func (r *pipeline) eraseAll() {
	for _, s := range slices.Backward(r.stages()) {
		if !r.erases || r.failed() {
			continue
		}
		if rec := s.inspect(lifecycle.Moment{}); rec != nil {
			s.eraseAndSearch()
		}
	}
}

func (s *stage) eraseAndSearch() {
	// A write that was given up could bring back an object after the round, and only the next round
	// would delete that. After this wait, such objects are among those that must go.
	<-time.After(latestWrite)
	before, held := s.objectsWithData(), false
	var asked *ledger.Record
	s.r.attend("sheaf erase has asked", func() bool { asked = s.askToErase(true); return asked != nil })
	if s.failed() {
		return
	}
	s.r.awaitNoError("all is erased", func() error {
		rec := cmp.Or(s.inspect(lifecycle.Moment{}), asked)
		awaits := erase.Awaits(rec)
		held = s.r.readerMayGoBack() && strings.Contains(awaits.Error(), "a backup of its reader")
		if held || rec.Erasure.Done >= asked.Seq {
			return nil
		}
		s.restartIfErasingAsks()
		return awaits
	})
	if held || s.failed() {
		return
	}
	s.count("erased stores", 1)
	defer s.searchMirrors()
	for key := range s.objectsWithData() {
		if before[key] {
			s.failf("%s has erased, and still has %s", s.name, key)
		}
	}
}

// restartIfErasingAsks follows the advice of a process that cannot clear its failed journal.
func (s *stage) restartIfErasingAsks() {
	for _, err := range complaints[error](s) {
		if strings.HasSuffix(err.Error(), "or has failed: fix that, and start the program again") {
			s.tracef("ADVICE %v", err)
			s.stopAll((*process).terminate)
			s.startAll()
			return
		}
	}
}

// readerMayGoBack reports whether the reader of the feed has a backup, or still a pin.
func (r *pipeline) readerMayGoBack() bool {
	if r.second == nil {
		return false
	}
	all, _ := notes.Backups(context.Background(), r.second.place)
	rec := r.second.inspect(lifecycle.Moment{})
	return len(all) > 0 || rec != nil && len(rec.Pins) > 0
}

func (s *stage) objectsWithData() map[string]bool {
	all := map[string]bool{}
	for _, prefix := range []string{layout.Ledger + "0", layout.Segment, layout.Parcel} {
		err := s.place.List(context.Background(), prefix, func(key string, size int64) bool {
			if size != int64(len(layout.EmptyFence)) {
				all[key] = true
			}
			return true
		})
		if err != nil {
			s.failf("list %s: %v", s.name, err)
		}
	}
	return all
}
