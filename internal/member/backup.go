package member

import (
	"context"
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/continuous"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/merger"
)

// followWithBackup starts the continuous backup of a member that runs, if it has one.
func (m *member) followWithBackup() {
	m.backup.Start(continuous.Home{
		Run: m.Status().Member.Incarnation, Ledger: m.ledger, Await: m.AwaitRecord, Report: m.NoteProblem,
		Unsealed: m.journal.OldestAfter, OverBudget: m.WatchedOwners().OverBudget, End: m.Abort,
		Replace: func(why error) { m.Abort(fmt.Errorf("%w: %w", protocol.ErrSuperseded, why)) },
	})
}

// permitted returns outlets whose sinks get messages only while no successor can run.
func (m *member) permitted(outlets []merger.Outlet) []merger.Outlet {
	if !m.backup.IsBound() {
		return outlets
	}
	outlets = slices.Clone(outlets)
	for i := range outlets {
		emit := outlets[i].Emit
		if emit == nil {
			continue
		}
		outlets[i].Emit = func(ctx context.Context, batch []merger.Encoded) error {
			if err := m.backup.Permit(ctx); err != nil {
				return err
			}
			return emit(ctx, batch)
		}
	}
	return outlets
}
