package member

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/base/announce"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/engine/cluster"
	"github.com/sheaf-go/sheaf/internal/lease"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/member/settings"
	"github.com/sheaf-go/sheaf/vnode"
)

// storeLease keeps other programs away from the store in a bucket of a process that runs alone. Its home is
// the instance id, so the next release does not wait. No reply depends on this lease, since the ledger fences
// the store. A nil storeLease does nothing.
type storeLease struct {
	party   *lease.Party
	held    *lease.Held // the goroutine of keep has it, while that runs
	stop    context.CancelFunc
	keeping sync.WaitGroup
}

// refuseLivingCluster keeps a process that runs alone from the store of a running cluster, whose members hold no
// lease. It reports whether it has asked, after which the store may have a newer record.
func refuseLivingCluster(ctx context.Context, cfg settings.Config, found admitted) (hasAsked bool, _ error) {
	runsAlone := cfg.State.Backend == backend.KindObjectStore && !settings.InCluster(cfg.State)
	last := found.newest.Coordinator
	if !runsAlone || last.Address == "" || rises(ctx, found.newest) { // see refuseRiseBesideOthers for a rise
		return false, nil
	}
	cfg.Log.Info("the store was a cluster's, so the start asks whether that still runs")
	lives, err := cluster.Lives(ctx, found.ledger, found.newest, cfg.State.Instance())
	if err != nil {
		return false, fmt.Errorf("ask whether the cluster of the store still runs, which takes six seconds: %w", err)
	}
	if lives {
		const text = "a cluster runs on this store, and this process has no cluster settings: " +
			"connect with sheaf.Dial, give it the settings of a member, or stop all members first: %w"
		return false, fmt.Errorf(text, lifecycle.ErrOccupied)
	}
	return true, nil
}

// takeStore gets the lease, if the member needs one. It reports whether it has waited for another process,
// which may have changed the store meanwhile.
func (m *member) takeStore(ctx context.Context, cfg settings.Config) (hasWaited bool, _ error) {
	if cfg.State.Backend != backend.KindObjectStore || settings.InCluster(cfg.State) {
		return false, nil
	}
	objects := func() backend.Objects { return m.objects }
	party := lease.NewParty(lease.Config{Objects: objects, Home: cfg.State.Instance()})
	waiting := announce.Once{Log: cfg.Log}
	try := lease.Try{Waits: func(host string) {
		hasWaited = true
		text := "the start waits for a program with another state.instance_id: " + remedyInDeploy(cfg.State)
		waiting.Warn(text, "program", host)
	}}

	var refusal error
	for {
		held, err := party.Take(ctx, try)
		other, lives := errors.AsType[*lease.HeldError](err)
		switch {
		case err == nil:
			m.lease = &storeLease{party: party, held: held, stop: func() {}}
			return hasWaited, nil
		case lives:
			refusal = m.refusalBy(other)
		case refusal != nil && ctx.Err() != nil: // the refusal says more than the end of the context
			return false, refusal
		default:
			return false, fmt.Errorf("take the lease of the store: %w", err)
		}
	}
}

func (m *member) refusalBy(other *lease.HeldError) error {
	const text = "%w: a program with another state.instance_id runs on this store: %s: %w"
	locked := &backend.LockedError{Path: m.store.Opening().Place, Holder: strconv.Quote(other.Host)}
	return fmt.Errorf(text, lifecycle.ErrOccupied, remedyInDeploy(m.store.Config()), locked)
}

func remedyInDeploy(state backend.Config) string {
	if _, isFolder := state.LocalDir(); isFolder { // its lock refuses a second process with the same id
		return "in a folder two releases cannot overlap, so stop the old one first"
	}
	return "in a deploy, give both releases the same id"
}

// keep takes the lease back from each start that has failed, until one has begun a term. The function prove
// returns the newest record.
func (l *storeLease) keep(self vnode.Member, prove func(context.Context) (*ledger.Record, error)) {
	if l == nil {
		return
	}
	ctx, stop := context.WithCancel(context.Background())
	l.stop = stop
	l.keeping.Go(func() {
		for backoff.Pause(ctx, lease.LookEvery) == nil {
			if !l.held.HasEnded() {
				continue
			}
			newest, err := prove(ctx)
			if err != nil {
				continue
			}
			if newest.Coordinator.Incarnation != self.Incarnation {
				return
			}

			// The holder has the same home, and may still be loading the state. It keeps the lease if it answers.
			l.held, _ = l.party.Take(ctx, lease.Try{AsStranger: true})
		}
	})
}

// releaseTime bounds the request that spares another id its wait.
const releaseTime = time.Second

// release follows the end of the instance, or a start that has failed.
func (l *storeLease) release() {
	if l == nil {
		return
	}
	l.stop()
	l.keeping.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), releaseTime)
	defer cancel()
	l.held.Release(ctx, true)
}
