package level

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/base/layout"
	"github.com/sheaf-go/sheaf/internal/base/standby"
	"github.com/sheaf-go/sheaf/internal/record/note"
)

// The command and the members exchange two notes in the store, which older releases ignore. The
// command does not write the record itself: only members know which release their peers run.

const (
	serveEvery = 2 * time.Second        // between two looks of a member for a request
	askEvery   = 500 * time.Millisecond // between two looks of the command for a reply
	replyTime  = 15 * time.Second       // for which the command waits: a failover fits into it
)

// request is the note of the command.
type request struct {
	ID     uuid.UUID `json:"id"`
	DryRun bool      `json:"dry_run,omitempty"`
	// Assignment is the version of the assignment that the command saw. It rises whenever a member
	// starts, so the request of a command that was killed does not finalize a later rollout.
	Assignment uint64 `json:"assignment"`
}

// reply is the note of a member.
type reply struct {
	ID      uuid.UUID          `json:"id"`                // of the request
	Refusal *api.FinalizeError `json:"refusal,omitempty"` // nil if nothing was in the way
}

// Serve answers the command sheaf finalize, until the level is final or ctx ends. A member reads the
// store only while onDuty returns true, so that an upgrade costs the same with any number of them.
func (f Finalizer) Serve(ctx context.Context, store backend.Objects, onDuty func() bool) {
	for backoff.Pause(ctx, serveEvery) == nil && !Final(f.Newest()) {
		standby.Of(ctx).Wait(ctx)
		if onDuty() {
			_ = f.answer(ctx, store) // the next round tries again, and the command reports silence
		}
	}
}

// answer carries out the request in the store, if that is current and has no reply.
func (f Finalizer) answer(ctx context.Context, store backend.Objects) error {
	ctx, cancel := context.WithTimeout(ctx, replyTime)
	defer cancel()
	asked, err := note.Read[request](ctx, store, layout.FinalizeRequest)
	rec := f.Newest()
	if err != nil || asked.ID == uuid.Nil || asked.Assignment != rec.Assignment.Version {
		return err
	}
	given, err := note.Read[reply](ctx, store, layout.FinalizeReply)
	if err != nil || given.ID == asked.ID {
		return err
	}

	if asked.DryRun {
		err = f.check(ctx, rec)
	} else {
		err = f.try(ctx, rec)
	}
	refusal, refused := errors.AsType[*api.FinalizeError](err)
	if err != nil && !refused {
		return err
	}
	return note.Write(ctx, store, layout.FinalizeReply, reply{ID: asked.ID, Refusal: refusal})
}

// Ask lets a running member finalize the upgrade of a store, or in a dry run only check that it
// could. If a member refuses, or none answers, the error is an [*api.FinalizeError].
func Ask(ctx context.Context, store backend.Objects, ledger *backend.Ledger, dryRun bool) error {
	rec, err := ledger.Newest(ctx, nil)
	if err != nil || Final(rec) {
		return err
	}
	defer withdraw(ctx, store)

	var asked request
	for began := time.Now(); time.Since(began) < replyTime; {
		if asked.ID == uuid.Nil || asked.Assignment != rec.Assignment.Version {
			asked = request{ID: uuid.New(), DryRun: dryRun, Assignment: rec.Assignment.Version}
			if err := note.Write(ctx, store, layout.FinalizeRequest, asked); err != nil {
				return fmt.Errorf("write the request to the members: %w", err)
			}
		}
		if err := backoff.Pause(ctx, askEvery); err != nil {
			return err
		}
		given, err := note.Read[reply](ctx, store, layout.FinalizeReply)
		switch {
		case err != nil:
			return fmt.Errorf("read the reply of the members: %w", err)
		case given.ID == asked.ID && given.Refusal != nil:
			return given.Refusal
		case given.ID == asked.ID:
			return nil
		}
		// A member may have crashed between the record and its reply.
		if rec, err = ledger.Newest(ctx, rec); err != nil || Final(rec) {
			return err
		}
	}
	return unanswered(rec)
}

// withdraw removes both notes, also after a signal has ended ctx.
func withdraw(ctx context.Context, store backend.Objects) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), replyTime)
	defer cancel()
	// While the request is there, its reply keeps it from being carried out again.
	if store.Delete(ctx, layout.FinalizeRequest) == nil {
		_ = store.Delete(ctx, layout.FinalizeReply) // one that stays matches no later request
	}
}

// unanswered returns the error of a request that no member of a record has answered.
func unanswered(rec *backend.Record) error {
	refusal := new(api.FinalizeError)
	for _, m := range rec.Assignment.Members {
		refusal.Silent = append(refusal.Silent, m.Instance)
	}
	return fmt.Errorf("no program has answered within %v, so it is stopped or runs an older release: %w",
		replyTime, refusal)
}
