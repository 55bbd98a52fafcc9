package lead

import (
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/local"
	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/vnode"
)

// resume finds out which message is the next. What the sink has stored counts, since it may have taken messages of which no record says
// so.
func (o *outlet) resume(ctx context.Context) error {
	var newest *backend.Record
	i := -1
	named := func() bool {
		newest = o.newest.Load().Rec
		i = slices.IndexFunc(newest.Outputs, func(x backend.Output) bool { return x.Name == o.Name })
		return i >= 0
	}
	if !named() { // somebody has dropped the output; if the app lists it, the next record names it again
		o.failure.Store(nil)
		o.process.Problems().Forget(passingTo(o.Name))
		if err := o.process.Await(ctx, named); err != nil {
			return err
		}
	}
	if o.before == nil || newest.Outputs[i].Seq > o.before.Seq { // this leadership begins, or somebody has dropped what waited
		before, err := o.epochs.Record(ctx, newest.Outputs[i].Seq)
		if err != nil {
			return err
		}
		o.at, o.before = newest.Outputs[i], before
	}
	if o.Resume == nil {
		return nil
	}
	stored, err := o.Resume(ctx)
	if err != nil {
		return fmt.Errorf("ask the sink for its position: %w", err)
	}
	return o.accept(ctx, newest.Identity.Store, stored)
}

// accept goes on from the position that the sink has stored, unless messages would then be lost or skipped.
func (o *outlet) accept(ctx context.Context, store uuid.UUID, stored merger.MessagePosition) error {
	refuse := func(reason string) error {
		e := &api.PositionError{Output: o.Name, Stored: stored, Reason: reason}
		if o.at.Last != (vnode.MessageIndex{}) {
			e.Known = merger.MessagePosition{Store: store, Epoch: o.at.Last.Epoch, N: o.at.Last.N}
		}
		return e
	}
	at := vnode.MessageIndex{Epoch: stored.Epoch, N: stored.N}
	if stored != (merger.MessagePosition{}) && stored.Store != store {
		return refuse("its messages came from another store")
	}
	if at.Compare(o.at.Last) < 0 {
		return refuse("it has lost messages that it took before")
	}
	switch may, err := o.mayHave(ctx, stored.Epoch); {
	case err != nil:
		return err
	case !may:
		return refuse("that epoch is not sealed: the store has lost epochs, or is an older copy")
	}
	o.at.Last = at
	return nil
}

// mayHave reports whether the sink can have got messages of an epoch from this ledger. A store that was put back from an older copy has
// the same id, and its sink has messages of epochs that it never sealed.
func (o *outlet) mayHave(ctx context.Context, e vnode.Epoch) (may bool, err error) {
	if e <= o.before.Epoch || e > o.offered {
		return e <= o.before.Epoch, nil
	}
	rec := o.before
	for rec.Epoch < e {
		if rec, err = o.epochs.Record(ctx, rec.Seq+1); err != nil {
			return false, err
		}
	}
	return rec.Epoch == e, nil
}

// reached asks the sink for the epoch of its newest message from a store; 0 if it does not say.
func (o *outlet) reached(ctx context.Context, store uuid.UUID) vnode.Epoch {
	if o.Resume == nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, local.ReplyTime)
	defer cancel()
	stored, err := o.Resume(ctx)
	if err != nil || stored.Store != store || stored.Epoch > math.MaxInt64 { // nonsense must not use up the numbers
		return 0
	}
	return stored.Epoch
}

// aboveSinks returns rec as the base of a term whose epochs have higher numbers than those that n sinks report. If a sink is ahead of the
// ledger, no epoch then ever gets its number, and mayHave refuses it also after a restart. A sink that is down delays the term only briefly.
func aboveSinks(ctx context.Context, rec *backend.Record, reached <-chan vnode.Epoch, n int) *backend.Record {
	ctx, cancel := context.WithTimeout(ctx, local.ReplyTime)
	defer cancel()
	above := *rec
	for range n {
		select {
		case e := <-reached:
			above.High = max(above.High, uint64(e))
		case <-ctx.Done():
		}
	}
	return &above
}
