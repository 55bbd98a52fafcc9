package anyapp

import (
	"fmt"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/upgrade"
)

// checkMigrations adds what is wrong with the steps of an app.
func (a *App) checkMigrations(all *appFaults) {
	if len(a.Migrations) == 0 {
		return
	}
	if err := a.Migrations.Validate(a.Version); err != nil {
		all.check(true, "Migrations", "is wrong: "+err.Error())
	}
	own := a.Typed.HasOwnStateCodec()
	all.check(own, "Migrations", "needs the default codec: with your own StateCodec, set Migrate instead")
	all.check(a.Has.Migrate, "Migrations", "is given, and so is Migrate: make that a migration too")
	all.check(a.Extension != nil, "Migrations", "is given for entities: list entity.MigrateFrom among their parts")
}

// SetMigrate gives the app a Migrate for the states of a record, and returns the shape to store for
// the states that it writes. It fails if a step is missing.
func (a *App) SetMigrate(rec *ledger.Record) (shape string, err error) {
	stored := upgrade.Stored{Version: rec.StateVersion, Shape: rec.Identity.StateShape}
	if rec.Epoch == 0 {
		stored = upgrade.Stored{Version: a.Version}
	}

	// The shape of an old store may have a remark that names its last migration. Nothing reads that name,
	// but members compare whole shapes. So the remark stays, until an App.Migrate rewrites the states.
	remark := ""
	if !a.Has.Migrate || a.Version <= stored.Version {
		remark = codec.RemarkOf(stored.Shape)
	}
	if a.Extension != nil {
		a.Changes, a.Has.Migrate, err = a.Typed.MigrateEntities(stored, rec)
	} else if len(a.Migrations) > 0 {
		err = a.migrateStepwise(stored)
	}
	return codec.WithRemark(a.States.Legend+a.States.Shape, remark), err
}

// migrateStepwise sets the Migrate of an app with steps.
func (a *App) migrateStepwise(stored upgrade.Stored) error {
	chain := a.Migrations
	lost := chain.Since(stored.Version).Losses(stored.Shape, a.States.Shape, func(shape string) string { return shape })
	if lost != nil && stored.Version < a.Version {
		remedy := fmt.Sprintf("the store has states of version %d, and App.Migrations lacks a migration for "+
			"this change: add one with sheaf.MigrateFrom", stored.Version)
		return &backend.TypeError{Value: "state", Changes: lost, Remedy: remedy}
	}
	a.Typed.MigrateBy(chain)
	a.Has.Migrate = true
	return nil
}

// Reach returns KnownSteps and Reach of the app's [layout.Traits].
func (a *App) Reach() (known bool, version int) {
	if e := a.Extension; e != nil {
		return !a.Has.Migrate, e.Reach()
	}
	return !a.Has.Migrate, a.Migrations.Reaches()
}
