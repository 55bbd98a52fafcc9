package entity

import (
	"reflect"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/upgrade"
)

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

// Migrate returns the function for App.Migrate that converts the kinds of an older version, and keeps
// timers and calls. It fails for an entity that convert leaves out although U has its kind. A kind is
// part of the keys of its entities, so it cannot get another name.
//
// Deprecated: Use [MigrateFrom]; see [sheaf.Migrate] for why.
func Migrate[Old, U any](convert func(Old) U) func(from int, state []byte) (State[U], error) {
	return upgrade.Unversioned(func(old State[Old]) (State[U], error) {
		kind := kindSet(reflect.ValueOf(old.Of))
		s := withKinds(old, convert(old.Of))
		if kind == "" {
			return s, nil
		}
		if f := reflect.ValueOf(s.Of).FieldByName(kind); f.IsValid() && f.IsZero() {
			change := "the function of entity.Migrate has left out an entity of the kind " + kind
			remedy := "copy that field, or use entity.MigrateFrom, which leaves other kinds alone"
			return s, &backend.TypeError{Value: "state", Changes: []string{change}, Remedy: remedy}
		}
		return s, nil
	}, convert)
}
