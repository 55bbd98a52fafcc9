package member

import (
	"context"
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/anyapp"
	"github.com/sheaf-go/sheaf/internal/entities/landing"
	"github.com/sheaf-go/sheaf/internal/member/settings"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/vnode"
)

// Import creates the store of an app from its entries, which it asks for once the app has its codecs.
func Import(
	ctx context.Context, cfg settings.Config, a *anyapp.App, entries func() lifecycle.Entries, cuts []backend.Cut,
) error {
	all := []error{a.Validate(settings.InCluster(cfg.State)), cfg.Validate()}
	for _, c := range cuts {
		all = append(all, protocol.CheckName(c.Source))
	}
	err := errors.Join(all...)
	if err == nil {
		a.SetDefaults()
		state := lifecycle.State{Cuts: cuts, Entries: entries()}
		if a.Extension != nil {
			state.Entries = withoutTransactions(state.Entries)
		}
		id := a.Identity(cfg.State)
		id.Format = layout.NewestFormat // this release has encoded the states
		state.AdmitRows = lifecycle.AdmitRows(a.States.Shape)
		err = lifecycle.InPlace(ctx, cfg.State, lifecycle.Creating, func(to backend.Objects) error {
			_, err := lifecycle.Import(ctx, to, id, []lifecycle.State{state}, "import", nil)
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("import: %w", err)
	}
	return nil
}

// withoutTransactions fails at an entity that is in the middle of one.
func withoutTransactions(all lifecycle.Entries) lifecycle.Entries {
	return func(yield func(vnode.Entry) error) error {
		return all(func(e vnode.Entry) error {
			if err := landing.CheckImport(string(e.Key), e.Value); err != nil {
				return fmt.Errorf("key %.100q: %w", e.Key, err)
			}
			return yield(e)
		})
	}
}
