package presences

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// Grace is the time in which a presence without a connection can be resumed.
const Grace = 15 * time.Second

// slowCommit is the time from which a commit shows that the cluster has had an outage.
const slowCommit = 3 * time.Second

// AwaitGrace returns nil once a client has had its time to resume a presence of the entity with a key. Nothing can be
// resumed while the store or the entity's owner is away, so a grace that ends in such an outage is given again.
func (k *Keeper) AwaitGrace(ctx context.Context, key string) error {
	if err := k.pauseInContact(ctx); err != nil {
		return err
	}
	began := time.Now()
	if err := k.disconnect(ctx, key, ""); err != nil { // no presence has that link, so it only commits
		return err
	}
	if time.Since(began) < slowCommit {
		return nil
	}
	return k.pauseInContact(ctx)
}

// pauseInContact waits for a whole grace in which this member is not cut off.
func (k *Keeper) pauseInContact(ctx context.Context) error {
	for left := Grace; left > 0; left = Grace - k.sinceCutOff() {
		if err := backoff.Pause(ctx, left); err != nil {
			return err
		}
	}
	return nil
}

func (k *Keeper) sinceCutOff() time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	return time.Since(k.cutOffAt)
}

// disconnect repeats the order for a link until that is durable, or the context ends.
func (k *Keeper) disconnect(ctx context.Context, key string, link pending.Link) error {
	return k.Insist(ctx, func() error { return k.in.Disconnect(ctx, key, link) })
}

// endPresences names the problem of orders that fail.
const endPresences = "end presences whose connections are gone"

// Insist repeats a try to end presences until it succeeds, or the context ends.
func (k *Keeper) Insist(ctx context.Context, try func() error) error {
	for pauses, failures := backoff.ForIO(), 0; ctx.Err() == nil; failures++ {
		err := try()
		if failures == 1 { // one lost answer is no problem yet
			defer k.in.Report(api.ProblemCommand, endPresences, nil)
		}
		if err == nil {
			return nil
		}
		if failures > 0 && ctx.Err() == nil {
			k.in.Report(api.ProblemCommand, endPresences, err)
		}
		_ = pauses.Wait(ctx) // the loop ends with ctx
	}
	return context.Cause(ctx)
}
