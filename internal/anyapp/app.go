// Package anyapp describes an app without its types. Validating an app, and naming it to a store or a cluster, is the
// same for all apps, and so is compiled once. What needs the types lies behind [Typed], which package sheaf implements.
package anyapp

import (
	"reflect"
	"slices"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/actors"
	"github.com/sheaf-go/sheaf/internal/entities/extension"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/upgrade"
	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/vnode"
)

// App is a sheaf.App of any types that is being opened or checked.
type App struct {
	Typed Typed

	// As in sheaf.App.
	Name                                       string
	Version                                    int
	Migrations                                 upgrade.Chain
	Outputs                                    []merger.Outlet
	Errors                                     []error
	Sends, FollowSources, Reversible           bool
	MinSources                                 int
	MaxAhead, Lateness, IdleAfter, TurnTimeout time.Duration

	Has       Functions
	RejectTo  *string    // name of that output; nil without one
	Extension *Extension // nil unless the app is one of entities

	KeyType, StateType reflect.Type
	KeyCodec           string
	States, Events     Codec // set by SetDefaults

	Changes inside.Changes // of entities against their store; set by SetMigrate
}

// Functions says which functions of an app are not nil.
type Functions struct{ KeyOf, KeysOf, Update, Wake, TimeOf, Migrate, DeadLetter bool }

// Codec is what stores and members compare of a codec.
type Codec struct {
	ID, Shape string
	Legend    string // of states: see codec.LegendLine
	Commands  bool   // of events: see layout.Traits
}

// Extension is an [inside.Extension] of any types.
type Extension struct {
	Outlet   string
	Errors   []error
	Outputs  func(listed []merger.Outlet) []merger.Outlet
	Validate func(version int, migrates bool) error
	Reach    func() int
	Misreads func(key string, answer []byte) error

	HasAtomic bool
}

// SetDefaults sets the fields that a valid app leaves out.
func (a *App) SetDefaults() {
	a.States, a.Events = a.Typed.SetCodecs()
	if e := a.Extension; e != nil {
		a.Outputs = e.Outputs(a.Outputs)
		a.Errors = slices.Concat(e.Errors, a.Errors)
	}
}

// MessageReaders counts those who read the messages of each epoch on the coordinator.
func (a *App) MessageReaders() (n int) {
	for _, o := range a.Outputs {
		if o.Merge == nil { // or else it is a result
			n++
		}
	}
	if a.Sends {
		n++
	}
	return n
}

// Adapt returns the app for the engine. The first argument says whether the store is on this machine.
func (a *App) Adapt(near bool, log *zap.Logger, tester extension.Tester) actors.App {
	return a.Typed.Adapt(a.Outputs, extension.Settings{
		Version: a.Version, Errors: a.Errors, Started: time.Now(), Prompt: near && !a.FollowSources, Log: log,
		Follows: a.FollowSources, TurnTimeout: a.TurnTimeout, Tester: tester,
		TakesRejected: a.RejectTo != nil || a.Has.DeadLetter,
	})
}

// EventTime returns how the time follows from the events; nil if it does not.
func (a *App) EventTime() *protocol.EventTime {
	if !a.Has.TimeOf && !a.FollowSources {
		return nil
	}
	return &protocol.EventTime{
		Lateness: vnode.Millis(a.Lateness.Milliseconds()), Idle: a.IdleAfter, Sources: a.MinSources,
		Ahead: a.MaxAhead, Follows: a.FollowSources, Untimed: !a.Has.TimeOf,
	}
}

// Backlogs returns how timers by the machine's clock wait for the sources; nil if the app has no such timers.
func (a *App) Backlogs() *protocol.Backlogs {
	if !a.Has.Wake || a.EventTime() != nil {
		return nil
	}
	return &protocol.Backlogs{Idle: a.IdleAfter, Leads: a.Extension != nil}
}
