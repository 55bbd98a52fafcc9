package sheaf

import (
	"context"
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// This file decides whether a program may run on a store. [Open] and [Check] both ask it.

// admit prepares the app for the store of a record, and returns what the store is to know of it. It
// fails if the app's types could not hold all that is stored.
func (a *description) admit(rec *backend.Record, id backend.Identity, alone bool) (p backend.Program, err error) {
	// The steps come first, since they describe the Migrate that the program has given.
	knownSteps, reach := a.reach()
	id.StateShape, err = a.setMigrate(rec)
	if err != nil {
		return p, err
	}
	p = programOf(id, a)
	traits := layout.TraitsOf(&p)
	traits.KnownSteps = knownSteps
	traits.Reach = reach
	traits.NeedsStop = a.changes.NeedsStop
	if err := rec.CheckTypes(p, alone); err != nil {
		return p, withWayBack(err, rec, p)
	}
	return p, nil
}

// reach returns KnownSteps and Reach of the app's [layout.Traits].
func (a *description) reach() (known bool, version int) {
	if e := a.extension; e != nil {
		return !a.has.Migrate, e.Reach()
	}
	return !a.has.Migrate, a.steps().Reaches()
}

// withWayBack adds to the refusal of an earlier program why it may not return.
func withWayBack(refusal error, rec *backend.Record, p backend.Program) error {
	stored := rec.Identity.StateShape
	_, earlier := codec.CutEarlier(stored)
	hasFewerTypes := codec.ShapeChanges(p.StateShape, stored) == nil && codec.ShapeChanges(stored, p.StateShape) != nil
	isEarlier := p.AppVersion < rec.StateVersion || p.AppVersion == rec.StateVersion && hasFewerTypes
	var why string
	switch {
	case !isEarlier || codec.MayReturn(stored, p.AppVersion, p.StateShape):
		return refusal
	case codec.Lists(stored, p.AppVersion, p.StateShape):
		why = strings.Join(codec.Unkeepable(p.StateShape, stored), "; ")
	case codec.ListsVersion(stored, p.AppVersion):
		why = fmt.Sprintf("it has other types than the version %d that has run on this store", p.AppVersion)
	case earlier.Barrier != "":
		why = earlier.Barrier
	default:
		why = "a later release has run without App.Reversible or before level 7, or this one has never stored anything"
	}
	return fmt.Errorf("%w; there is no way back to this program: %s", refusal, why)
}

// judgeValues converts each stored value for a program that was admitted, and keeps nothing.
func (a *description) judgeValues(ctx context.Context, store deploy.Store, p backend.Program) error {
	rec := store.Record
	if rec.Epoch == 0 {
		return nil
	}
	return store.Show(ctx, a.typed.judge(rec.StateVersion, protocol.KeepsStates(rec, p)))
}

// judgeEntities is judgeValues where [Open] needs it. Whether a release may lack a command or a step
// depends on the values, and that must be known before the running version gives way.
func (a *description) judgeEntities(ctx context.Context, store deploy.Store, p backend.Program) error {
	if a.extension == nil || protocol.KeepsStates(store.Record, p) {
		return nil
	}
	return a.judgeValues(ctx, store, p)
}
