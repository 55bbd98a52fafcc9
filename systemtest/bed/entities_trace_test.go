//go:build slow

package bed_test

import (
	"context"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/worktest"
	"github.com/sheaf-go/sheaf/vnode"
)

// tracePending writes into the trace of a failed schedule what is pending in the sealed entities.
func (r *pipeline) tracePending() {
	if r.shop == nil || !r.failed() {
		return
	}
	newest := r.shop.inspect(lifecycle.Moment{})
	if newest == nil {
		return
	}
	err := ledger.Export(context.Background(), r.shop.place, newest, func(v vnode.ID, e vnode.Entry) error {
		var s entity.State[shopKinds]
		err := shopCodec.Decode(e.Value, &s)
		for _, p := range worktest.Items(string(e.Key), s.Pending, s.Rows) {
			r.tracef("PENDING in %s (vnode %d, wakes at %d): %s from %q to %q at %d: %s",
				e.Key, v, e.Wake, p.Name, p.From, p.To, p.At, p.Fault)
		}
		return err
	})
	if err != nil {
		r.tracef("read the entities: %v", err)
	}
}
