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

const (
	// slowCommit is the time from which a commit shows that the cluster has had an outage.
	slowCommit = 3 * time.Second
	// lastCall is the end of a grace, which begins only once the cluster has committed. So a client has time for
	// several tries, even after an outage that has left no commit slow.
	lastCall = 5 * time.Second
)

// AwaitGrace returns nil once a client has had its time to resume a presence of the entity with a key. Nothing can be
// resumed while the store or the entity's owner is away, so a grace that ends in such an outage is given again.
func (k *Keeper) AwaitGrace(ctx context.Context, key string) error {
	// The limit rises, so that presences also end in a cluster whose commits are always slow.
	for slow := slowCommit; ; slow *= 2 {
		if counts, err := k.giveGrace(ctx, key, slow); counts || err != nil {
			return err
		}
	}
}

// giveGrace reports whether a grace has passed whose last call has met no outage. It returns early if it finds one.
func (k *Keeper) giveGrace(ctx context.Context, key string, slow time.Duration) (counts bool, _ error) {
	if err := k.pauseInContact(ctx, Grace-lastCall); err != nil {
		return false, err
	}
	if took, err := k.timeCommit(ctx, key); took >= slow || err != nil {
		return false, err
	}
	if err := backoff.Pause(ctx, lastCall); err != nil {
		return false, err
	}
	took, err := k.timeCommit(ctx, key)
	return took < slow && k.sinceCutOff() >= Grace, err
}

// timeCommit returns how long a turn of an entity takes to be durable.
func (k *Keeper) timeCommit(ctx context.Context, key string) (time.Duration, error) {
	began := time.Now()
	err := k.disconnect(ctx, key, "") // no presence has that link, so it only commits
	return time.Since(began), err
}

// pauseInContact waits until this member has not been cut off for a whole pause.
func (k *Keeper) pauseInContact(ctx context.Context, pause time.Duration) error {
	for left := pause; left > 0; left = pause - k.sinceCutOff() {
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
	failures := 0
	defer func() {
		if failures > 1 {
			k.in.Report(api.ProblemCommand, endPresences, nil)
		}
	}()
	for pauses := backoff.ForIO(); ctx.Err() == nil; {
		err := try()
		if err == nil {
			return nil
		}
		failures++
		if failures > 1 && ctx.Err() == nil { // one lost answer is no problem yet
			k.in.Report(api.ProblemCommand, endPresences, err)
		}
		_ = pauses.Wait(ctx) // the loop ends with ctx
	}
	return context.Cause(ctx)
}
