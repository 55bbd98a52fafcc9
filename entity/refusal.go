package entity

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"unsafe"
)

// refusedMethod is the method Refused of a command. It is called by reflection, since the kind of the
// sender is in no type argument of [Applies].
type refusedMethod struct {
	function reflect.Value
	sender   reflect.Type
	offset   uintptr // of the sender's field in the struct of kinds
}

// anyLife is the life of a sender that had no state. The refusal reaches whatever has its id then.
const anyLife = 1

// noLife is the life of no entity. A refusal that an operator has failed has it, and so is rejected.
const noLife = math.MaxUint64

// refusedOf returns the method of a command; nil if it has none.
func refusedOf(kinds, command reflect.Type) (*refusedMethod, error) {
	m, has := reflect.PointerTo(command).MethodByName("Refused")
	if !has {
		return nil, nil
	}
	t := m.Type
	if t.NumIn() != 4 || t.NumOut() != 0 ||
		t.In(1) != reflect.TypeFor[*Turn]() || t.In(2).Kind() != reflect.Pointer || t.In(3) != reflect.TypeFor[error]() {
		return nil, fmt.Errorf("the method of %v must be Refused(*entity.Turn, *Sender, error), without a result", command)
	}
	sender := t.In(2).Elem()
	offset, err := offsetOf(kinds, sender)
	if err != nil {
		return nil, fmt.Errorf("the method Refused of %v: %w", command, err)
	}
	return &refusedMethod{m.Func, sender, offset}, nil
}

// reaches reports whether the method takes the entity with a key.
func (m *refusedMethod) reaches(key string) bool { return m != nil && m.sender.Name() == kindIn(key) }

// getsRefusal reports whether the refusal of a command goes back to the entity of the turn. A method Refused says
// that something must come back, such as money. If it takes another kind, and nothing else would hear of that, the
// refusal waits here for a release that can deliver it.
func (t *Turn) getsRefusal(x *listed) bool {
	return x.refused.reaches(t.key) || x.refused != nil && !t.host.Settings().TakesRejected
}

// refusal decodes the refusal of a command for its sender, which has a key.
func (x *listed) refusal(key string, c encoded) (job, error) {
	switch {
	case x.refused == nil:
		return job{}, errors.New("it has no method Refused for its sender")
	case !x.refused.reaches(key):
		const text = "it was refused (%.300v), and its method Refused has not run, " +
			"since that takes a sender of the kind %s"
		return job{}, fmt.Errorf(text, c.Failure, x.refused.sender.Name())
	}
	command, err := x.of.Decode(c.body)
	if err != nil {
		return job{}, fmt.Errorf("it has other fields: %w", err)
	}
	return job{runnable: refusal{x.refused, command, c.Failure}, part: x, offset: x.refused.offset}, nil
}

// refusal is a refused command at its sender.
type refusal struct {
	method  *refusedMethod
	command reflect.Value
	why     error
}

func (r refusal) run(t *Turn, field unsafe.Pointer) error {
	stored := reflect.NewAt(reflect.PointerTo(r.method.sender), field).Elem()
	state := stored
	if stored.IsNil() {
		state = reflect.New(r.method.sender)
	}
	r.method.function.Call([]reflect.Value{r.command.Addr(), reflect.ValueOf(t), state, reflect.ValueOf(r.why)})
	if stored.IsNil() && !state.Elem().IsZero() {
		stored.Set(state)
	}
	return nil
}

// failedMethod is the method Failed of a command; zero if it has none.
type failedMethod struct {
	method *refusedMethod // it is called like a method Refused
	fault  error          // it is declared wrongly, and takes a turn; by any other a program may mean something else
}

func failedOf(x *listed) (f failedMethod) {
	command, turn := reflect.PointerTo(x.of.goType), reflect.TypeFor[*Turn]()
	m, has := command.MethodByName("Failed")
	if !has {
		return f
	}
	takes := slices.Collect(m.Type.Ins())
	wanted := []reflect.Type{command, turn, reflect.PointerTo(x.kind), reflect.TypeFor[error]()}
	if slices.Equal(takes, wanted) && m.Type.NumOut() == 0 {
		return failedMethod{method: &refusedMethod{m.Func, x.kind, x.offset}}
	}
	if slices.Contains(takes, turn) {
		const text = "the method of %v must be Failed(*entity.Turn, *%s, error), without a result"
		f.fault = fmt.Errorf(text, x.of.goType, x.name.kind)
	}
	return f
}

// cleaning decodes a part for its method Failed.
func (x *listed) cleaning(body []byte, why error) (job, error) {
	if x.failed.method == nil {
		return job{}, errors.New("it has lost its method Failed")
	}
	command, err := x.of.Decode(body)
	if err != nil {
		return job{}, fmt.Errorf("it has other fields: %w", err)
	}
	return job{runnable: refusal{x.failed.method, command, why}, part: x, offset: x.offset, role: cleaning}, nil
}
