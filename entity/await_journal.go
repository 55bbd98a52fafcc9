package entity

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// eagerLooks is how often Await reads an entity as soon as that changes. After these it pauses between
// its reads, so that those who wait for a busy entity do not keep it from its commands.
const eagerLooks = 16

// awaitNoted is await for a state that is durable in a note of the journal, or else in an epoch (I24).
func (r *reader[S, U]) awaitNoted(ctx context.Context, holds func(*S) bool) (*S, error) {
	pauses := backoff.Backoff{First: time.Millisecond, Most: 50 * time.Millisecond}
	for looks := 0; ; looks++ {
		if looks > eagerLooks {
			_ = pauses.Wait(ctx) // the next read reports the end of ctx
		}
		if found, err := r.lookAtNotes(ctx, holds); found != nil || err != nil {
			return found, err
		}
	}
}

// lookAtNotes returns a durable state for which the condition holds, or nil when the next look is due.
func (r *reader[S, U]) lookAtNotes(ctx context.Context, holds func(*S) bool) (*S, error) {
	var wants func(state any) bool
	if inside.HasOwnCondition(ctx) {
		wants = func(state any) bool { return holds(r.stateIn(state.(*State[U]))) }
	}
	awaitKey, stop := r.parts.WatchHere(&r.key, wants)
	defer stop()

	var s State[U]
	noted, err := r.parts.GetNoted(ctx, &r.key, &s)
	switch {
	case err != nil:
		return nil, err
	case !holds(r.stateIn(&s)):
		awaitKey(ctx)
		return nil, r.parts.Err()
	case noted && r.parts.Synced(ctx):
		return r.stateIn(&s), nil
	}

	// Nobody has asked for the turn that made this state, or the journal takes no notes now.
	s, err = r.durable(ctx, false)
	if err != nil || !holds(r.stateIn(&s)) {
		return nil, err
	}
	return r.stateIn(&s), nil
}
