package entity

import (
	"fmt"
	"reflect"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// Returns makes a request one that any kind of entity can call, with a result of type R. Embed it in
// place of a method Done:
//
//	type mail struct {
//		entity.Returns[string]
//		To string
//	}
//
// [CallStep] returns the outcome. After [Call] nobody gets it, so a failure causes a status warning.
//
// All kinds share the request's [CallLimits], and the status and sheaf pause-calls name it "*.mail". No
// command may have the same name. Returns adds no stored field, so a request can adopt it in a new
// App.Version while calls are pending. A pause under its old name then holds for all kinds.
type Returns[R any] struct{}

// anyKind is the state of such a request.
type anyKind struct{}

// Done implements [Request], and does nothing.
func (Returns[R]) Done(*Turn, *anyKind, R, error) {}

// addForAll lists a call for each kind, so that only the coordinator need know that they share it.
func (l *listing) addForAll(p Part) error {
	if l.kinds.Kind() != reflect.Struct {
		return fmt.Errorf("%v is no struct with a field for each kind", l.kinds)
	}
	for f := range l.kinds.Fields() {
		if f.Type.Kind() != reflect.Pointer || f.Type.Elem().Name() != f.Name {
			continue
		}
		p.kind = f.Type.Elem()
		if err := l.addAs(p.of.name, p); err != nil {
			return err
		}
	}
	l.addShape(resultOf+steer.AnyKind+p.of.name, p.outside.result) // tools find the types of calls there
	return nil
}

// shareWithKinds gives the migrations of such a call to its entries for the other kinds.
func (l *listing) shareWithKinds(x *listed) {
	if x.outside == nil || !x.outside.shared {
		return
	}
	for _, other := range l.byName {
		if other.outside == x.outside {
			other.steps = x.steps
		}
	}
}

// callType returns the name under which calls have their limits and pauses.
func (x *listed) callType() string {
	if x.outside.shared {
		return steer.AnyKind + x.name.command
	}
	return x.name.String()
}

// warnOfUnheard takes the place of Done for such a call. The failure is nil after a success.
func (t *Turn) warnOfUnheard(failure error) {
	if failure == nil {
		return
	}
	why := fmt.Errorf("the call has failed, and has neither a step nor a method Done to hear of it: %w", failure)
	n := notice{Key: t.key, Name: t.part.name.command, From: "call " + t.callID, Rejected: pending.ReasonOf(why)}
	t.list.notify(t.turn, n)
}
