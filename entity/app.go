package entity

import (
	"reflect"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/partition/extension"
	"github.com/sheaf-go/sheaf/internal/pending"
)

// State is what the store keeps for the key of an entity. U is the struct of all kinds, of which
// at most one field is set. The other fields belong to the library, and are no part of the app's
// types: a release of Sheaf may add some without a new App.Version.
type State[U any] struct {
	Of        U
	Pending   []Pending    `cbor:",omitempty"` // by the time at which they are due
	LastTimer Timer        `cbor:",omitempty"` // counts all timers and calls so far
	Life      uint64       `cbor:",omitempty"` // tells the entity from others with its id, before and after it
	Format    codec.Format `cbor:",omitzero"`  // version of the library's fields
}

// Instance runs the app that [NewApp] returns; [sheaf.Open] returns one. Pass it to [Tell], [Ask], [Get]
// and [Await].
type Instance[U any] = sheaf.Instance[string, Event, State[U]]

// turnTimeout is the default time that a command may take.
const turnTimeout = 10 * time.Second

// NewApp returns the app of some entities, for [sheaf.Open], which reports what is wrong with the
// parts. U is a struct with a field for each kind, which has the name of the kind's type and points
// to it: Order *Order.
//
// Set Version, Errors, Outputs, DeadLetter, RejectTo and TurnTimeout of the result as in any app, and
// leave the rest. TurnTimeout is 10 s. With FollowSources, a timer waits until the sources have
// been read up to its time.
func NewApp[U any](name string, parts ...Part) sheaf.App[string, Event, State[U]] {
	return newApp[U](name, safeRules, parts)
}

// App is [NewApp] without sagas, without a pause of its calls on a fork, and with three other rules:
//
//   - An error does not undo a change of an existing entity's state.
//   - A panic restarts the vnode, and the command has App.Tries tries.
//   - After [Turn.Delete] all timers continue, and the result of a call finds the zero state or a
//     later entity with that id.
//
// Deprecated: Use [NewApp], which opens the same stores.
func App[U any](name string, parts ...Part) sheaf.App[string, Event, State[U]] {
	return newApp[U](name, olderRules, parts)
}

// rules tells the apps of [NewApp] from those of [App].
type rules bool

const (
	safeRules  rules = true
	olderRules rules = false
)

func newApp[U any](name string, r rules, parts []Part) sheaf.App[string, Event, State[U]] {
	list := newListing(name, r, reflect.TypeFor[U](), parts)
	es := &entities[U]{list: list, kinds: codec.New[U](), states: codec.WithCommands[State[U]](list.shapes)}
	outlet := list.notices.To(sheaf.SinkFunc[notice](passOn))
	outlet.Shape = "" // a notice belongs to the library, and may gain fields in any release
	app := sheaf.App[string, Event, State[U]]{
		Name: name, KeyOf: Event.Key, Update: es.update, Wake: es.wake, Sends: true, TurnTimeout: turnTimeout,
		StateCodec: es.states, EventCodec: list.eventCodec(pending.NoVersion), Outputs: []sheaf.Outlet{outlet},
	}
	inside.Plug(&app, inside.Escort[*Instance[U], string, Event, State[U]]{
		Outlet: outlet,
		Errors: append([]error{ErrUnknownCommand}, list.errors...),
		Hooks: extension.Hooks[sheaf.Turn, string, Event, State[U]]{
			Rejected: es.rejected, Remembered: list.remembered, AppendContent: appendContent,
		},
		Companion: func() inside.Companion[*Instance[U]] { return newCaller[U](list) },
		Validate:  list.validate,
		Events:    func(version int) sheaf.Codec[Event] { return list.eventCodec(pending.StampOf(version)) },
		Migrate:   es.migration,
		Reach:     es.reach,
		Strict:    r == safeRules,
		Rehearse:  es.rehearse,
	})
	return app
}

// entities are the functions of an app.
type entities[U any] struct {
	list   *listing
	kinds  *codec.CBOR[U]
	states *codec.CBOR[State[U]]
}
