package parcel

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/vnode"
)

// Before returns an output as it is when its sink has everything before an epoch, for [Rewind]. The argument in holds the newest record.
func Before(ctx context.Context, ledger *backend.Ledger, in backend.Restorer, output string, e vnode.Epoch) (backend.Output, error) {
	now, err := named(in.Record, output)
	if err != nil {
		return backend.Output{}, err
	}
	if e > in.Record.Epoch {
		return backend.Output{}, fmt.Errorf("epoch %d is not sealed: the newest is %d", e, in.Record.Epoch)
	}
	if e > now.Epoch {
		return backend.Output{}, fmt.Errorf("epoch %d of output %q is still to be sent: by the store, its sink has epoch %d", e, output, now.Epoch)
	}
	to, oldest, store := *now, in.Record.Epoch, in.Record.Identity.Store
	for rec, err := range ledger.Records(ctx, in.Record) {
		if errors.Is(err, backend.ErrCollected) {
			break
		}
		if err != nil {
			return to, err
		}
		if rec.Identity.Store != store && rec.Epoch != oldest {
			break // a rollback or rescale has made that epoch: it has no messages, and those before it may be undone
		}
		then := OutputOf(rec, output)
		store = rec.Identity.Store
		if oldest = rec.Epoch; rec.Epoch < e {
			to.Epoch, to.Seq, to.Parked, to.Last, in.Record = rec.Epoch, rec.Seq, 0, vnode.MessageIndex{}, rec
			if then != nil {
				to.Last, err = lastMessage(ctx, ledger, in, then)
			}
			return to, err
		}
		if then == nil || then.Result != now.Result || then.Feed.Log != now.Feed.Log || vnode.ShapeChanges(then.Shape, now.Shape) != nil {
			break
		}
	}
	return to, fmt.Errorf("the store retains the messages of output %q, in their present type, only from epoch %d on", output, oldest+1)
}

// lastMessage returns the newest message of an output of in.Record up to its epoch. The sink may have lagged then. If the epochs that it
// lacked are collected, the result is the last message that it had.
func lastMessage(ctx context.Context, ledger *backend.Ledger, in backend.Restorer, o *backend.Output) (vnode.MessageIndex, error) {
	if o.Result && o.Epoch < in.Record.Epoch {
		return vnode.MessageIndex{Epoch: in.Record.Epoch, N: 1}, nil
	}
	for before, err := range ledger.Records(ctx, in.Record) {
		if in.Record.Epoch <= o.Epoch || errors.Is(err, backend.ErrCollected) {
			break
		}
		last := vnode.MessageIndex{Epoch: in.Record.Epoch}
		if err == nil && before.Epoch < last.Epoch {
			err = in.Messages(ctx, before, func(output string, _ []byte) error {
				if output == o.Name {
					last.N++
				}
				return nil
			})
		}
		if in.Record = before; err != nil || last.N > 0 {
			return last, err
		}
	}
	return o.Last, nil
}

// Rewind sets an output of n, which [backend.Record.Next] returned, back to what [Before] returned. The output's parcels go, since the
// records that it keeps from then on have the same messages.
func Rewind(n *backend.Record, to backend.Output) error {
	o, err := named(n, to.Name)
	switch {
	case err != nil:
		return err
	case to.Seq < n.Floor.Seq:
		return fmt.Errorf("the messages after epoch %d: %w", to.Epoch, backend.ErrCollected)
	case to.Epoch > o.Epoch || to.Shape != o.Shape || to.Result != o.Result:
		return fmt.Errorf("output %q was changed meanwhile: try again", to.Name)
	}
	to.Rewound, to.Feed = n.Seq, o.Feed
	*o = to
	n.Parcels = slices.DeleteFunc(n.Parcels, func(p backend.Parcel) bool { return p.Output == to.Name })
	return nil
}
