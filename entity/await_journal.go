package entity

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/base/watching"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// eagerLooks is how often Await reads an entity as soon as that changes. After these it pauses between
// its reads, so that those who wait for a busy entity do not keep it from its commands.
const eagerLooks = 16

// awaitNoted is await for a state that is durable in a note of the journal, or else in an epoch (I24).
func (r *reader[S, U]) awaitNoted(ctx context.Context, holds func(*S) bool) (found *S, err error) {
	var wants func(state any) bool
	if inside.HasOwnCondition(ctx) {
		wants = func(state any) bool { return holds(r.stateIn(state.(*State[U]))) }
	}
	watch := func() (wait func(context.Context), stop func()) { return r.parts.WatchHere(&r.key, wants) }

	looks := 0
	look := func() (next watching.Next, err error) {
		looks++
		found, next, err = r.lookAtNotes(ctx, holds)
		return next, err
	}
	pauses := backoff.Backoff{First: time.Millisecond, Most: 50 * time.Millisecond}
	rest := func() error {
		if looks > eagerLooks {
			_ = pauses.Wait(ctx) // the next read reports the end of ctx
		}
		return r.parts.Err()
	}
	err = watching.Loop(ctx, watch, look, rest)
	return found, err
}

// lookAtNotes returns a durable state if the condition holds for it.
func (r *reader[S, U]) lookAtNotes(ctx context.Context, holds func(*S) bool) (*S, watching.Next, error) {
	var s State[U]
	noted, err := r.parts.GetNoted(ctx, &r.key, &s)
	switch {
	case err != nil || !holds(r.stateIn(&s)):
		return nil, watching.AfterChange, err
	case noted && r.parts.Synced(ctx):
		return r.stateIn(&s), watching.Never, nil
	}

	// Nobody has asked for the turn that made this state, or the journal takes no notes now.
	return r.lookAtDurable(ctx, holds)
}
