package admission

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/deploy"
	"github.com/sheaf-go/sheaf/internal/anyapp"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/engine/cluster"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/member/settings"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/remote"
)

// Verdict has the fields of sheaf.Verdict, which describes them, so that one converts to the other.
type Verdict struct {
	Refusal      error
	NeedsStop    error
	Irreversible error
	Unchecked    []string
	Warnings     []string
}

// verdictOn judges the app on a store, by the steps of a start.
func (a judge) verdictOn(ctx context.Context, store deploy.Store, cfg settings.Config) (Verdict, error) {
	unsealed, rec, err := store.Unsealed(ctx)
	if err != nil {
		return Verdict{}, err
	}
	store.Record = rec
	alone := !settings.InCluster(cfg.State)
	p, refusal := a.admitOwn(rec, a.Identity(cfg.State), alone)
	if refusal == nil {
		refusal = unsealed.Check(rec, p)
	}
	if refusal != nil {
		return Verdict{Refusal: refusal}, nil //nolint:nilerr // that is the verdict
	}
	var replies *deploy.Replies
	if a.Extension != nil {
		replies = deploy.NewReplies(a.Extension.Misreads, rec.KeyClock)
	}
	err = a.judgeValues(ctx, store, p, replies)
	var found *inside.Findings
	if err == nil {
		found, err = a.judgeHolders(ctx, store, p, false)
	}
	if err == nil {
		err = a.judgeDrafts(ctx, store, p)
	}
	if refused, is := errors.AsType[*deploy.RefusedError](err); is {
		return Verdict{Refusal: refused.Err}, nil
	}
	if err != nil {
		return Verdict{}, err
	}

	var v Verdict
	if replies != nil {
		v.Warnings = replies.Warnings()
	}
	noteFindings(&v, found, rec.StateVersion)
	running := a.runningOn(rec, p, &v)
	v.NeedsStop = a.needsStop(running, p, !alone && cfg.State.Discovery != backend.DiscoveryDynamic)
	v.Irreversible = irreversible(rec, p)

	// The store then refuses the release of Sheaf that runs now, whatever the app has changed.
	if rec.Term > 0 && rec.IsOlder() {
		rise := fmt.Errorf("the store rises from format %d to %d, which older releases of Sheaf refuse",
			rec.Level(), layout.NewestFormat)
		v.Irreversible = errors.Join(v.Irreversible, rise)
		if !alone {
			v.NeedsStop = errors.Join(v.NeedsStop, errors.New("this release of Sheaf cannot run beside older members"))
		}
	}
	return v, nil
}

// verdictBeside judges the app without a store.
func (a judge) verdictBeside(running deploy.Description) Verdict {
	rec, id := running.Record(), a.Identity(backend.Config{})
	returns := a.Version < running.Version
	if returns {
		rec = running.RecordAfter(a.Version, id.StateShape)
	}
	rec.Identity.Capacity = id.Capacity
	rec.Identity.Cluster = id.Cluster
	p, refusal := a.admitOwn(rec, id, true)
	if refusal != nil {
		return Verdict{Refusal: refusal}
	}
	v := Verdict{NeedsStop: a.needsStop(running, p, false), Irreversible: irreversible(rec, p)}

	// The record of a description lists no output, since nothing waits in it.
	v.NeedsStop = cmp.Or(v.NeedsStop, a.stopForDrafts(running.Version, running.Program().Outputs, p))
	if returns {
		v.Unchecked = append(v.Unchecked, "that the store lists this release among the earlier ones that may return")
	}
	if removed := a.Changes.Removed; removed != nil {
		v.Unchecked = append(v.Unchecked, "that no entity needs what is removed or retyped: "+strings.Join(removed, ", "))
	}
	for _, name := range codec.Collections(string(running.States)) {
		if !returns && !slices.Contains(codec.Collections(id.StateShape), name) {
			v.Unchecked = append(v.Unchecked, "that no entity has a row of the removed collection "+name)
		}
	}
	if a.Version > running.Version && p.Traits.Converts(running.Version) {
		v.Unchecked = append(v.Unchecked, "that the migration succeeds for each stored value")
	}
	if running.Sends && (!a.Sends || codec.ShapeChanges(string(running.Events), p.EventShape) != nil) {
		v.Unchecked = append(v.Unchecked, "that no event is in flight between keys")
	}
	for _, old := range running.Program().Outputs {
		if !protocol.PassesOn(p, old) {
			v.Unchecked = append(v.Unchecked, fmt.Sprintf("that the sink of output %q has all its messages", old.Name))
		}
	}
	if a.Extension != nil {
		v.Unchecked = append(v.Unchecked, uncheckedSteps(running.Version, returns))
	}
	return v
}

// uncheckedSteps says what a description cannot tell of the commands that wait under a running version.
func uncheckedSteps(running int, returns bool) string {
	if returns {
		return fmt.Sprintf("that no command waits with a step that only version %d starts: it would wait "+
			"until that version runs again", running)
	}
	return fmt.Sprintf("that commands which wait start the same steps as before, or else Open refuses the release: "+
		"put a changed step behind `if t.BeganSince(%d)`, and run sheaf.Check on the store", running+1)
}

// admitOwn is admit for a store that may belong to another app.
func (a judge) admitOwn(rec *ledger.Record, id ledger.Identity, alone bool) (ledger.Program, error) {
	if err := rec.Identity.Admit(id); err != nil {
		return ledger.Program{}, err
	}
	return a.admit(rec, id, alone)
}

// runningOn describes the program that runs on a store. What the store does not record is taken from
// the release, and noted in the verdict.
func (a judge) runningOn(rec *ledger.Record, p ledger.Program, v *Verdict) deploy.Description {
	running := p
	running.AppVersion = min(rec.Identity.AppVersion, rec.StateVersion)
	running.Outputs = slices.Clone(rec.Outputs)
	if running.AppVersion == rec.StateVersion { // or else an earlier program has returned
		running.StateShape = rec.Identity.StateShape
	}
	if running.AppVersion < rec.StateVersion && codec.ShapeChanges(p.StateShape, rec.Identity.StateShape) != nil {
		v.Unchecked = append(v.Unchecked, fmt.Sprintf("that version %d, which has returned, can keep the new fields "+
			"as version %d can", running.AppVersion, rec.StateVersion))
	}
	running.EventShape = cmp.Or(rec.Sent.Shape, rec.Kept.Shape, p.EventShape)
	if rec.Sent.Shape == "" && rec.Kept.Shape == "" && !p.Traits.Commands {
		v.Unchecked = append(v.Unchecked, "that the events keep their fields, which a store does not record")
	}
	return deploy.Describe(rec.Identity, running, a.Events.ID)
}

// needsStop returns why members of a release would refuse those that run, by the hellos of both.
func (a judge) needsStop(running deploy.Description, p ledger.Program, static bool) error {
	helloOf := func(d deploy.Description) remote.Hello {
		app := &anyapp.App{
			Name: d.App, Version: d.Version, KeyCodec: d.KeyCodec,
			States: anyapp.Codec{ID: d.StateCodec, Shape: string(d.States)},
			Events: anyapp.Codec{ID: d.EventCodec, Shape: string(d.Events)},
		}
		h := remote.Hello{App: app.ID(), Outputs: anyapp.OutputsID(d.Program()), Static: static}
		h.Member.AppVersion = d.Version
		h.Types, h.Events = app.Types()
		return h
	}
	own := deploy.Describe(a.Identity(backend.Config{}), p, a.Events.ID)
	return cluster.SameApp(helloOf(own), helloOf(running), p.Traits)
}

// irreversible returns why the program that wrote a record would be refused after a release has sealed
// an epoch.
func irreversible(rec *ledger.Record, release ledger.Program) error {
	if rec.Epoch == 0 {
		return nil
	}
	last := ledger.Program{AppVersion: rec.StateVersion, StateShape: codec.TypesOf(rec.Identity.StateShape)}
	after := &ledger.Record{Identity: rec.Identity, StateVersion: rec.StateVersion, Epoch: rec.Epoch}
	after.SetStates(release)
	if after.CheckTypes(last, true) == nil {
		return shutsOut(after, rec.Identity.AppVersion)
	}

	traits := &release.Traits
	converts := release.AppVersion > last.AppVersion && traits.Converts(last.AppVersion)
	if why := codec.Irreversible(last.StateShape, release.StateShape, converts); why != nil {
		return errors.New(strings.Join(why, "; "))
	}
	return errors.New("App.Reversible is not set")
}

// shutsOut returns why a record would refuse the running version. That need not be the one which wrote
// the states: it may have returned to them, or have stored nothing.
func shutsOut(rec *ledger.Record, running int) error {
	_, earlier := codec.CutEarlier(rec.Identity.StateShape)
	switch {
	case running >= rec.StateVersion || codec.ListsVersion(rec.Identity.StateShape, running):
		return nil
	case len(earlier.Programs) > 0 && running < earlier.Programs[0].Version:
		return fmt.Errorf("version %d runs, and %s", running, earlier.Barrier)
	}
	return fmt.Errorf("version %d has stored no change yet, so only the releases before it could return", running)
}
