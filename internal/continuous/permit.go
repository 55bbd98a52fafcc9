package continuous

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/lease"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// With state.restore_if_empty and a bucket, a successor may start unasked. The instance is then bound: it
// acts only while its lease is fresh, and its store had the newest point under that lease (I32).
//
//	a frame of the journal ─┐
//	a record ───────────────┤ Permit ─▶ the disk, the other service, the sink
//	an attempt of a call ───┤
//	messages for a sink ────┘
//
// Every reply rests on one of the first two. The others need a permit of their own, since they are
// repeated for as long as they fail.

// ErrNoLease ends a bound instance whose Close has waited in vain for the lease.
var ErrNoLease = errors.New("the lease of the backup has lapsed")

// renewing names a lapse in a status warning.
const renewing = "renew the lease of the backup"

// IsBound reports whether the instance needs [Backup.Permit].
func (b *Backup) IsBound() bool { return b != nil && b.writer.isBound }

// Permit returns once the instance may act. The caller must have chosen before what it will do. Then even a
// process that is paused after this call answers only commands that it had while no successor could run.
func (b *Backup) Permit(ctx context.Context) error {
	if !b.IsBound() {
		return nil
	}
	for {
		// What an instance writes after its end only tidies its own disk.
		facts := b.writer.shared.get()
		if facts.admitted.IsFresh() || b.hasEnded.Load() {
			return nil
		}
		if facts.owner == nil { // only an instance that runs takes a lease again
			return facts.admitted.Await(ctx)
		}
		if err := awaitLease(ctx, facts); err != nil {
			return err
		}
	}
}

// awaitLease returns once the lease of some facts is fresh, or another has taken its place.
func awaitLease(ctx context.Context, facts sharedFacts) error {
	if err := facts.admitted.Await(ctx); !errors.Is(err, lease.ErrLost) {
		return err
	}
	select {
	case <-facts.readmitted:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// WhileHeld runs the start of the instance. Its context ends if a bound one loses its lease, for which it
// would otherwise wait for ever.
func (b *Backup) WhileHeld(ctx context.Context, start func(context.Context) error) error {
	if !b.IsBound() {
		return start(ctx)
	}
	ctx, done := b.writer.untilDoubt(ctx)
	defer done()
	err := start(ctx)
	if err != nil && b.writer.isDoubted() {
		return fmt.Errorf("state.backup = %q: %w: %w", b.writer.to.name(), lease.ErrLost, err)
	}
	return err
}

// watchEvery is the time between two looks of watchLease. They make no request.
const watchEvery = time.Second

// watchLease shows each lapse, until the instance has ended. It also ends one whose Close waits in vain,
// since that may have no deadline. The disk has all that was answered.
func (b *Backup) watchLease() {
	var giveUpAt time.Time // zero unless a Close waits for the lease
	for isShown := false; b.pause(watchEvery); {
		why := b.lapse()
		if why != nil || isShown {
			b.home.Report(api.ProblemBackup, renewing, why)
		}
		isShown = why != nil

		// A Close may have spent hours on its calls, so its patience counts from the lapse.
		patience, isLeaving := b.patienceForLease()
		switch {
		case why == nil || !isLeaving:
			giveUpAt = time.Time{}
		case giveUpAt.IsZero():
			giveUpAt = time.Now().Add(patience - watchEvery)
		case !time.Now().Before(giveUpAt):
			const text = "%w: keep the store, since its backup may lack the last replies: %w"
			b.home.End(fmt.Errorf(text, ErrNoLease, why))
			return
		}
	}
}

// pause reports whether a time has passed before the end of the instance.
func (b *Backup) pause(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-b.closing:
		return false
	}
}

// isLapsed reports whether the instance waits for its lease.
func (b *Backup) isLapsed() bool {
	return b.IsBound() && !b.hasEnded.Load() && !b.writer.shared.get().admitted.IsFresh()
}

// lapse returns why the instance waits for its lease; nil if it does not.
func (b *Backup) lapse() error {
	if !b.isLapsed() {
		return nil
	}

	// The problem has only the text of the failure. By its type, it would be taken for a fault of the store.
	text := fmt.Sprintf("with state.restore_if_empty another host may continue from %s, "+
		"so this one replies only while it reaches that", b.writer.to.name())
	if failure := b.writer.shared.get().admitted.Failure(); failure != nil {
		text += ": " + failure.Error()
	}
	return errors.New(text)
}

// Guard returns the objects for the store's ledger, whose records then need [Backup.Permit].
func (b *Backup) Guard(store backend.Objects) backend.Objects {
	if !b.IsBound() {
		return store
	}
	return guarded{Objects: store, backup: b}
}

type guarded struct {
	backend.Objects
	backup *Backup
}

// Create implements [backend.Objects].
func (g guarded) Create(ctx context.Context, key string, data []byte) error {
	if err := g.backup.Permit(ctx); err != nil {
		return err
	}
	return g.Objects.Create(ctx, key, data)
}

// ReadsDurable passes [layout.ReadsDurable] on.
func (g guarded) ReadsDurable() bool { return layout.ReadsDurable(g.Objects) }
