package anyapp

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/merger"
)

// Error describes one mistake in an app.
type Error struct {
	Field  string
	Reason string
}

func (e *Error) Error() string { return fmt.Sprintf("app: %s %s", e.Field, e.Reason) }

// leastTurnTimeout leaves a healthy turn the time to wait for a processor.
const leastTurnTimeout = 100 * time.Millisecond

// Validate reports all problems of the app. The event codec matters only in a cluster, or if keys send
// events: otherwise they are not encoded.
func (a *App) Validate(clustered bool) error {
	var all appFaults
	wrong := all.check
	wrong(a.Name == "", "Name", "is empty: a store belongs to one app, by name")
	wrong(len(a.Name) > 255, "Name", "is longer than 255 bytes")
	wrong(a.Version < 0 || a.Version > math.MaxInt32, "Version", "is not a number from 0 to 2147483647")
	wrong(!a.Has.KeyOf && !a.Has.KeysOf, "KeyOf", "is nil")
	wrong(a.Has.KeyOf && a.Has.KeysOf, "KeysOf", "is given, and so is KeyOf: leave one of them out")
	wrong(!a.Has.Update, "Update", "is nil")
	wrong(a.TurnTimeout != 0 && a.TurnTimeout < leastTurnTimeout, "TurnTimeout",
		fmt.Sprintf("is %v: use %v or more, or leave it out", a.TurnTimeout, leastTurnTimeout))
	wrong(a.Lateness < 0 || a.IdleAfter < 0 || a.MinSources < 0, "Lateness, IdleAfter or MinSources", "is negative")
	wrong(a.EventTime() == nil && (a.Lateness != 0 || a.MinSources != 0), "TimeOf",
		"is nil, but Lateness or MinSources is set")
	wrong(a.EventTime() == nil && a.Backlogs() == nil && a.IdleAfter != 0, "IdleAfter",
		"is set, but the app has neither Wake nor TimeOf")
	wrong(slices.Contains(a.Errors, nil), "Errors", "has a nil error")
	wrong(a.MaxAhead < 0, "MaxAhead", "is negative")
	wrong(!a.Has.TimeOf && a.MaxAhead != 0, "TimeOf", "is nil, but MaxAhead is set")
	if to := a.RejectTo; to != nil {
		listed := slices.ContainsFunc(a.Outputs, func(o merger.Outlet) bool { return o.Name == *to && o.Fold == nil })
		wrong(!listed, "RejectTo",
			fmt.Sprintf("is the output %q, which Outputs does not list: add it there with its sink", *to))
	}
	for i, o := range a.Outputs {
		wrong(o.Name == "" || len(o.Name) > 255, "Outputs",
			fmt.Sprintf("has an output with a name of %d bytes: use 1 to 255", len(o.Name)))
		wrong(slices.ContainsFunc(a.Outputs[:i], func(p merger.Outlet) bool { return p.Name == o.Name }), "Outputs",
			fmt.Sprintf("lists %q twice", o.Name))
		wrong(o.Unused != nil, "Outputs", fmt.Sprintf("has a wrong sink for %q: %v", o.Name, o.Unused))
		for _, f := range o.Faults {
			wrong(true, fmt.Sprintf("Outputs: %q:", o.Name), fmt.Sprintf("%s %s", f.Path, f.Reason))
		}
		wrong(a.Sends && o.Name == layout.Sent, "Outputs",
			fmt.Sprintf("has an output %q, which is the name of the events that keys send", o.Name))
		wrong(!clustered && o.Emit == nil && !o.Feed, "Outputs",
			fmt.Sprintf("has no sink for %q: only a member of a cluster may leave it to another one", o.Name))
		fits := a.Typed.Folds(o.Fold)
		wrong(o.Fold != nil && !fits, "Outputs",
			fmt.Sprintf("has the aggregate %q, whose Fold does not take keys of type %v and states of type %v",
				o.Name, a.KeyType, a.StateType))
	}
	if e := a.Extension; e != nil {
		all = append(all, e.Validate(a.Version, a.Has.Migrate))
		wrong(a.Has.TimeOf, "TimeOf", "is set, but the timers of entities go by the machine's clock: leave it out")
		wrong(a.Typed.HidesRows(), "StateCodec", "is replaced, but collections need that of entity.NewApp: keep that")

		// Otherwise a reader could find neither the drafts nor their decisions, and would show half a transaction.
		const forAtomic = "is replaced, but atomic commands need that of entity.NewApp: keep that"
		wrong(e.HasAtomic && a.Typed.HasOwnStateCodec(), "StateCodec", forAtomic)
		wrong(e.HasAtomic && a.Typed.HasOwnEventCodec(), "EventCodec", forAtomic)
	}
	a.checkMigrations(&all)
	all.addLosses("State", a.Typed.StateFaults())
	if clustered || a.Sends {
		all.addLosses("Event", a.Typed.EventFaults())
	}
	return errors.Join(all...)
}

// CheckMemory refuses the setting state.memory for an app with a result.
func (a *App) CheckMemory(c backend.Config) error {
	for _, o := range a.Outputs {
		if c.Memory != 0 && o.Fold != nil {
			return &backend.ConfigError{
				Key: "state.memory", Value: strconv.Quote(c.Memory.String()),
				Problem: fmt.Sprintf("does not go with the aggregate %q, whose fold needs all keys in memory", o.Name),
				Remedy: "remove the setting, or emit each change to an output " +
					"and add these up in its sink or in an app that it feeds",
			}
		}
	}
	return nil
}

// appFaults collects what is wrong with an app.
type appFaults []error

// check records a fault, if there is one.
func (all *appFaults) check(bad bool, field, reason string) {
	if bad {
		*all = append(*all, &Error{field, reason})
	}
}

// addLosses records the parts of the type State or Event that its codec would lose.
func (all *appFaults) addLosses(name string, faults []codec.TypeFault) {
	for _, f := range faults {
		all.check(true, name+f.Path, fmt.Sprintf("%s, or give the app its own %sCodec", f.Reason, name))
	}
}
