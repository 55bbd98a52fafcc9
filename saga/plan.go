package saga

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// New returns the sagas of kind S as a part for [entity.NewApp]; [sheaf.Open] reports what is wrong with
// it. S is a struct with one exported field of type [State]. A saga that has ended is kept for some time,
// in which a repeated [Start] does nothing, and is then removed.
//
// A saga keeps the steps with which it began, so a release may add some, or change their order. A
// release that lacks a step, an undoing or a condition needs a higher App.Version, and is refused while a
// saga may still need that; see [Step.Retired].
// [entity.MigrateFrom] converts S, also in the calls that are pending.
//
// The migration converts pending signals too, and its function must copy the State. To leave out a
// retired step needs a higher App.Version even in a single process. Two changes need a stop of all
// members: removing a step that was never retired, and removing only a step's undoing or condition.
//
// All sagas of a kind are kept for the same time, and those that already wait for their removal
// keep the old time if you change it. There is no archive, so write outcomes that you need to your
// own database. To remove failed sagas sooner, give them a command of your own that calls
// Turn.Delete if the Status is [Undone]. That frees the id, so a repeated start runs the steps
// again. Do not delete a child before its parent has ended.
//
// A command that deletes a saga before its end is refused if a step may have had its effect. To give such
// effects up, let the command first set the Status to [Undone].
func New[S any](keep time.Duration, steps ...Step[S]) entity.Part {
	p := &plan{kind: reflect.TypeFor[S](), typed: new(adapter[S]), keep: keep}
	for _, s := range steps {
		p.steps = append(p.steps, s.step)
	}
	return p.part()
}

// part completes the plan, and returns the part that stands for its commands and calls.
func (p *plan) part() entity.Part {
	p.active = slices.DeleteFunc(slices.Clone(p.steps), func(s step) bool { return s.retired })
	p.codec = codec.SparseOf(p.kind)
	b := &inside.Bundle[entity.Part]{
		Kind:   p.kind,
		Errors: []error{entity.ErrNotFound, sheaf.ErrIDReused, sheaf.ErrTooLarge, ErrTooLate},
		Rules:  p,
		Adopt:  p.adopt,
		Judge:  p.judge,

		ActiveStep: activeStep,
	}
	p.fields, b.Fault = fieldsOf(p.kind)
	if b.Fault == nil {
		b.Fault = errors.Join(p.validate(), wrongMethods(p.kind))
	}
	if b.Fault == nil {
		p.list(b)
	}
	var part entity.Part
	inside.SetBundle(&part, b)
	return part
}

// plan holds the steps of a kind in this release. It never changes. Wherever its methods take
// data, that points to the kind.
type plan struct {
	kind   reflect.Type
	typed  typedMessages
	fields *fields
	codec  *codec.Sparse // leaves out what is zero, so a new field changes no hash
	keep   time.Duration
	steps  []step
	active []step // those that are not retired
}

func (p *plan) validate() error {
	var faults []error
	if p.keep <= 0 || len(p.active) == 0 {
		faults = append(faults, fmt.Errorf("the saga %s needs a step, and a positive time to be kept", p.kind.Name()))
	}
	for i, s := range p.steps {
		if err := p.faultOf(s, p.steps[:i]); err != nil {
			faults = append(faults, fmt.Errorf("step %q of the saga %s: %w", s.name, p.kind.Name(), err))
		}
	}
	return errors.Join(faults...)
}

// faultOf returns what is wrong with a step that follows some others.
func (p *plan) faultOf(s step, earlier []step) error {
	odd := func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != '_' && r != '-' }
	permanent := slices.IndexFunc(earlier, func(x step) bool { return x.permanent && !x.retired })
	unknown := slices.IndexFunc(s.sets, func(field string) bool { return !slices.Contains(p.fields.names, field) })
	switch {
	case s.sort == "":
		return errors.New("it is zero: use saga.Call, saga.Tell, saga.Wait, saga.Sleep or saga.Child")
	case s.name == "" || len(s.name) > 100 || strings.ContainsFunc(s.name, odd):
		return errors.New("its name needs 1 to 100 letters, digits and the signs _ and -")
	case slices.ContainsFunc(earlier, func(x step) bool { return x.name == s.name }):
		return errors.New("an earlier step has that name")
	case unknown >= 0:
		return fmt.Errorf("its signal is to set %q, but the fields are %q", s.sets[unknown], p.fields.names)
	case s.permanent && s.limits.GiveUpAfter != 0:
		return errors.New("it has no undoing, so it must not give up: leave GiveUpAfter out")
	case s.limits.Heartbeat != 0:
		return errors.New("the call of a saga cannot report, so it must have no Heartbeat: set a Timeout")
	case s.withdraws && (s.sort != tellSort || s.permanent):
		return errors.New("only a saga.Tell with an undoing can be Withdrawable")
	case permanent >= 0 && s.mayTurnBack() && !s.retired:
		return fmt.Errorf("it may undo the saga, but the earlier step %q has no undoing: "+
			"give that step one, even one that does nothing, or move it to the end", earlier[permanent].name)
	}
	return s.fault
}

// mayTurnBack reports whether a step may undo the saga, and so must not follow a point of no return.
func (s *step) mayTurnBack() bool { return !s.permanent && s.sort != sleepSort }

// list adds the commands, and the calls of each step.
func (p *plan) list(b *inside.Bundle[entity.Part]) {
	add := func(name string, part entity.Part) {
		b.Parts = append(b.Parts, inside.NamedPart[entity.Part]{Name: name, Part: part})
	}
	b.Parts = append(p.typed.commands(), []inside.NamedPart[entity.Part]{
		{Name: inside.OutcomeName, Command: reflect.TypeFor[outcome]()},
		{Name: fromParentName, Command: reflect.TypeFor[fromParent](), Unlisted: true},
	}...)
	for _, s := range p.steps {
		if s.retired {
			b.Marks = append(b.Marks, retiredMark+s.name)
		}
		if s.condition != nil {
			b.Marks = append(b.Marks, conditionMark+" "+s.name)
		}
		switch s.sort {
		case callSort:
			add(s.name, p.typed.calls(s.limits, p.doer(s)))
		case childSort:
			add(fromChildPrefix+s.name, s.child.reports)
		default:
			b.Marks = append(b.Marks, s.sort+" "+s.name)
		}
		switch {
		case s.permanent:
		case s.sort == callSort:
			s.limits.GiveUpAfter = 0
			add(undoing(s.name), p.typed.undoCalls(s.limits, s.undoCall))
		case s.sort == tellSort:
			b.Marks = append(b.Marks, s.sort+" "+undoing(s.name))
		}
	}
}

// stepFor returns this release's step for one of a saga.
func (p *plan) stepFor(x StepState) (*step, error) {
	i := slices.IndexFunc(p.steps, func(s step) bool { return s.name == x.Name })
	switch {
	case i < 0:
		return nil, fmt.Errorf("step %q is gone", x.Name)
	case p.steps[i].sort != x.Sort:
		return nil, fmt.Errorf("step %q was a %s and is a %s", x.Name, x.Sort, p.steps[i].sort)
	case p.steps[i].permanent && !x.Permanent:
		return nil, fmt.Errorf("the undoing of step %q is gone", x.Name)
	}
	return &p.steps[i], nil
}

// maxData is the most bytes of the fields of a saga. They must fit into the request of a call.
const maxData = 256 << 10

// encode returns the bytes of the fields, without the State, unless they are too many.
func (p *plan) encode(data any) ([]byte, error) {
	bare := p.fields.copyOf(data)
	*p.fields.state(bare) = State{}
	body, err := p.codec.Append(nil, bare)
	if err == nil && len(body) > maxData {
		err = fmt.Errorf("%w: the fields of the saga have %d bytes, at most %d are allowed",
			sheaf.ErrTooLarge, len(body), maxData)
	}
	return body, err
}

// clone returns a copy that shares no memory.
func (p *plan) clone(data any) (any, error) {
	copied := p.fields.zero()
	body, err := p.codec.Append(nil, data)
	if err == nil {
		err = p.codec.Decode(body, copied)
	}
	return copied, err
}
