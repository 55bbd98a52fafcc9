package main

import (
	"context"
	"fmt"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/view"
	"github.com/sheaf-go/sheaf/vnode"
)

func openView(ctx context.Context, store backend.Config) *entity.View[kinds] {
	config := entity.ViewConfig[kinds]{StateCodec: watchfulCodec{vnode.StrictCBOR[state]()}}
	return must(view.Open(ctx, store, config))
}

// watchfulCodec ends the process at a field that its release lacks. A member would drop that field
// in silence.
type watchfulCodec struct{ vnode.Codec[state] }

func (c watchfulCodec) Decode(data []byte, s *state) error {
	if err := c.Codec.Decode(data, s); err != nil {
		check(fmt.Errorf("the %s release cannot read all of a state: %w", release, err))
	}
	return nil
}
