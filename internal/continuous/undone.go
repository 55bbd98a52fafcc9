package continuous

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/google/uuid"
	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// This file keeps a start on a new disk from restoring the state that a rollback or a rescale has replaced.
//
// Such a rewrite changes only the store, and the backup follows at the next start on that disk. So the command
// marks the location first. The mark needs no lease, and nobody removes it: a rewritten store has a new id, and
// one whose rewrite has failed goes on to later records, so the mark fits no point of either.

const undoneKey = "undone"

// undone is the object under undoneKey, in JSON. It names the points that a rewrite has left behind.
type undone struct {
	Store   uuid.UUID `json:"store"`
	Through uint64    `json:"through"` // the last record before the rewrite
}

// MarkUndone comes before the commit of a rewrite, on a locked store with state.restore_if_empty.
func MarkUndone(ctx context.Context, state backend.Config, store backend.Objects) error {
	s := start{state: state, store: store, log: zap.NewNop(), to: location{Location(state), storehook.Backup(ctx)}}
	if err := s.markUndone(ctx); err != nil {
		return s.named(fmt.Errorf("with state.restore_if_empty, the backup must learn of this command: %w", err))
	}
	return nil
}

func (s start) markUndone(ctx context.Context) error {
	if err := s.to.mustNotBeGone(ctx, s.store); err != nil { // it would seem to have no point
		return err
	}
	newest, err := s.to.newest(ctx)
	if err != nil || newest == nil {
		return err
	}

	// The rewrite of a trial must not keep production from starting.
	runs, found, err := s.endLastRun(ctx)
	if err != nil {
		return err
	}
	if err := runs.admit(ctx, newest, s.store, found.Identity); err != nil {
		return err
	}

	archive, release, err := s.to.open(ctx, lifecycle.Creating)
	if err != nil {
		return err
	}
	defer release()

	// The number is the store's, since the last point of a killed process may still arrive.
	text, _ := json.Marshal(undone{Store: newest.Store, Through: found.Seq}) // an id and a number cannot fail
	return archive.Put(ctx, undoneKey, text)
}

// mustNotBeUndone returns [lifecycle.ErrOccupied] if a rewrite has left the newest point behind.
func (w *writer) mustNotBeUndone(ctx context.Context) error {
	text, err := w.archive.Get(ctx, undoneKey, backend.Range{})
	if errors.Is(err, backend.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	var mark undone
	if err := json.Unmarshal(text, &mark); err != nil {
		return fmt.Errorf("the object %s of the location is damaged, so use sheaf restore: %w", undoneKey, err)
	}
	newest, err := lifecycle.NewestOfSeries(ctx, w.archive)
	if err != nil || newest == nil || newest.Store != mark.Store || newest.Last > mark.Through {
		return err
	}
	const refusal = "the store was rolled back or rescaled after %s: start once on the disk that has that store; " +
		"if that disk is lost, choose a backup with sheaf restore --time, and set a new state.backup"
	return occupiedError(fmt.Sprintf(refusal, describe(newest)))
}
