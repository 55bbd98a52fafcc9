package admission

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/anyapp"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// judge is an app that is being judged.
type judge struct{ *anyapp.App }

// Admit prepares an app for the store of a record, and returns what the store is to know of it. It
// fails if the app's types could not hold all that is stored.
func Admit(app *anyapp.App, rec *ledger.Record, id ledger.Identity, alone bool) (ledger.Program, error) {
	return judge{app}.admit(rec, id, alone)
}

// JudgeStored returns an error if a program that was admitted could not continue the work that a store holds.
func JudgeStored(ctx context.Context, app *anyapp.App, store deploy.Store, p ledger.Program) error {
	a := judge{app}
	if err := a.judgeEntities(ctx, store, p); err != nil {
		return err
	}
	if _, err := a.judgeHolders(ctx, store, p, true); err != nil {
		return err
	}
	return a.judgeDrafts(ctx, store, p)
}

func (a judge) admit(rec *ledger.Record, id ledger.Identity, alone bool) (p ledger.Program, err error) {
	// The steps come first, since they describe the Migrate that the program has given.
	knownSteps, reach := a.Reach()
	id.StateShape, err = a.SetMigrate(rec)
	if err != nil {
		return p, err
	}
	p = a.Program(id)
	traits := &p.Traits
	traits.KnownSteps = knownSteps
	traits.Reach = reach
	traits.NeedsStop = cmp.Or(a.Changes.NeedsStop, a.stopForDrafts(rec.Identity.AppVersion, rec.Outputs, p))
	if err := rec.CheckTypes(p, alone); err != nil {
		return p, withWayBack(err, rec, p)
	}
	return p, nil
}

// withWayBack adds to the refusal of an earlier program why it may not return, and what leads back.
func withWayBack(refusal error, rec *ledger.Record, p ledger.Program) error {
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
		why = "a later release has run without App.Reversible, or this one has never stored anything"
	}
	if pin, kept := savepointAfter(rec, p.AppVersion); kept {
		const text = "%w; this program cannot continue from there: %s; if it ran before savepoint %s, " +
			"close all members and run sheaf rollback --pin %[3]s, which undoes all later changes"
		return fmt.Errorf(text, refusal, why, pin.Name)
	}
	return fmt.Errorf("%w; there is no way back to this program: %s", refusal, why)
}

// savepointAfter returns the savepoint that was made before the lowest version above a given one.
func savepointAfter(rec *ledger.Record, version int) (found backend.Pin, kept bool) {
	lowest := math.MaxInt
	for _, p := range rec.Pins {
		number, isOfVersion := strings.CutPrefix(p.Name, layout.VersionSavepoints)
		if next, err := strconv.Atoi(number); isOfVersion && err == nil && version < next && next < lowest {
			found, lowest = p, next
		}
	}
	return found, found.Name != ""
}

// judgeValues converts each stored value for a program that was admitted, and keeps nothing. It also
// shows the stored replies, unless that argument is nil.
func (a judge) judgeValues(
	ctx context.Context, store deploy.Store, p ledger.Program, replies *deploy.Replies,
) error {
	rec := store.Record
	if rec.Epoch == 0 {
		return nil
	}
	values := a.Typed.Judge(rec.StateVersion, protocol.KeepsStates(rec, p))
	values.Replies = replies
	return store.Show(ctx, values)
}

// judgeEntities is judgeValues where a start needs it. Whether a release may lack a command or a step
// depends on the values, and that must be known before the running version gives way.
func (a judge) judgeEntities(ctx context.Context, store deploy.Store, p ledger.Program) error {
	if a.Extension == nil || protocol.KeepsStates(store.Record, p) {
		return nil
	}
	return a.judgeValues(ctx, store, p, nil)
}
