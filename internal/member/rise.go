package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/member/settings"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// The first term on a store of an older format raises that, and shuts the release that wrote it out for good.
// This file keeps a start from doing so by mistake, and names the way back if one fails afterwards.

// rises reports whether a term after a record raises the store from an older format.
func rises(ctx context.Context, rec *ledger.Record) bool {
	return rec.IsOlder() && storehook.Level(ctx) == 0
}

// refuseRiseBesideOthers returns an error if the store would rise, and a process with another id may still
// run on it. No record says whether such a one has closed, and before format 11 it holds no lease.
func refuseRiseBesideOthers(ctx context.Context, state backend.Config, newest *ledger.Record) error {
	if state.Backend != backend.KindObjectStore || !rises(ctx, newest) { // the lock of a local store is enough
		return nil
	}
	for _, other := range newest.Assignment.Members {
		// A member asks the others at their addresses; see checkMembers in internal/engine/cluster.
		isAsked := settings.InCluster(state) && other.Address != ""
		if other.Instance == state.Instance() || isAsked {
			continue
		}
		if err := mustHaveEnded(ctx, state, other); err != nil {
			const text = "%w: this start would raise the store from format %d, and shut out instance %q of an " +
				"older release of Sheaf: %w"
			return fmt.Errorf(text, lifecycle.ErrOccupied, newest.Level(), other.Instance, err)
		}
	}
	return nil
}

// mustHaveEnded returns the remedy unless a process has certainly ended. Only the locks of a folder show that.
func mustHaveEnded(ctx context.Context, state backend.Config, other vnode.Member) error {
	if _, isFolder := state.LocalDir(); isFolder {
		store, err := backend.ObjectStore(state.URL, other.Instance).Open(ctx)
		if err != nil {
			return err
		}
		return store.Close()
	}
	const unknown = "a bucket does not show whether that still runs"
	if other.Address != "" {
		return errors.New(unknown + ": to upgrade, stop all members, and start once as a member of that cluster")
	}
	return fmt.Errorf(unknown+": to upgrade, stop it, and start once alone with state.instance_id = %q", other.Instance)
}

// lookBackTime bounds the look at the store that follows a failed start, whose context may have ended.
const lookBackTime = 2 * time.Second

// withWayBackFromRise adds the way back to the error of a start on a record, if the store has risen, and has
// sealed nothing since. So each start of a crash loop says it.
func (m *member) withWayBackFromRise(ctx context.Context, failure error, rec *ledger.Record) error {
	if rises(ctx, rec) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookBackTime)
		defer cancel()
		if newest, err := m.ledger.Newest(ctx, rec); err == nil {
			rec = newest
		}
	}
	pin, kept := rec.PinNamed(layout.SavepointBefore(rec.Level()))
	if !kept || pin.Epoch != rec.Epoch {
		return failure
	}
	const text = "%w; the store has risen to format %d, which older releases of Sheaf refuse: " +
		"to go back to one, run it on the copy that sheaf fork --pin %s makes"
	return fmt.Errorf(text, failure, rec.Level(), pin.Name)
}
