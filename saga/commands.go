package saga

import (
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// Start is the command that begins a saga. While the saga is kept, the same command again does nothing,
// and one with another input is refused with [sheaf.ErrIDReused], unless a migration has converted the saga.
type Start[S any] struct {
	Input S // its State is ignored
	// Key fixes the ids of the calls, together with the saga's kind and id. Without it they are fixed by
	// this turn, so a Start that is given again after a restore makes its calls under new ids.
	Key string `json:",omitempty"`
	// KeyWithInput lets the ids of a Key depend on Input too. Set it if the same id and Key may come again
	// with another input after the saga is removed: that saga would otherwise repeat the ids of this one.
	KeyWithInput bool `json:",omitempty"`
}

// Apply implements [entity.Command].
func (c Start[S]) Apply(t *entity.Turn, data *S) error {
	return runOf(t, data).start(&c.Input, c.Key, c.KeyWithInput)
}

func (r run) start(input any, key string, withInput bool) error {
	hash, err := r.hashOf(input)
	if err != nil {
		return err
	}
	if r.Private.Input != 0 && r.Private.Input != hash {
		return fmt.Errorf("the saga began with another input: %w", sheaf.ErrIDReused)
	}
	if r.Status != "" {
		return nil
	}

	token := r.bundle.NewID()
	if key != "" {
		name := fmt.Appendf(nil, "%q%q", r.typed.key(r.turn.ID()), key)
		if withInput {
			name = fmt.Append(name, hash)
		}
		token = uuid.NewSHA1(uuid.NameSpaceOID, name).String()
	}
	return r.open(input, private{Token: token, Input: hash})
}

func (p *plan) hashOf(input any) (uint64, error) {
	body, err := p.encode(input)
	return xxh3.Hash(body), err
}

// open begins a saga.
func (r run) open(input any, own private) error {
	assign(r.data, input)
	*r.State = State{ID: r.turn.ID(), Status: Running, Private: own}
	r.Steps = make([]StepState, 0, len(r.active))
	for _, s := range r.active {
		if s.sort == childSort {
			if err := r.bundle.Require(layout.Level7, childFeature); err != nil {
				return err
			}
		}
		permanent := s.isPermanent(r.bundle.App())
		r.Steps = append(r.Steps, StepState{Name: s.name, Sort: s.sort, Status: Pending, Permanent: permanent})
	}
	r.bundle.RunEarly(r.data) // before the first step, which a cancel prevents
	r.proceed()
	return nil
}

// awaitStart takes a signal or a cancel for a saga that has not begun.
func (r run) awaitStart(command any) error {
	if r.bundle.AwaitStart(command) {
		return nil
	}
	return entity.ErrNotFound
}

// Signal is the command that ends a [Wait]. It may come before that step, and only the first for a step
// counts. It is refused with [ErrTooLate] if the saga is being undone. A saga that began without the step
// ignores it.
//
// Before the start, a caller that waits for the answer gets [entity.ErrNotFound]. From a source, from
// Producer.Send or from [entity.Send], the signal waits an hour for the start, and is refused only then.
type Signal[S any] struct {
	Step string
	Set  S // those of its fields that are not zero are copied into the saga at once; its Wait must name them
}

// Apply implements [entity.Command].
func (c Signal[S]) Apply(t *entity.Turn, data *S) error {
	r := runOf(t, data)
	if r.Status == "" {
		return r.awaitStart(&c)
	}
	return r.signal(c.Step, &c.Set)
}

func (r run) signal(name string, set any) error {
	x := r.step(name)
	switch {
	case x == nil && slices.ContainsFunc(r.steps, func(s step) bool { return s.name == name && s.sort == waitSort }):
		return nil
	case x == nil || x.Sort != waitSort:
		return fmt.Errorf("the saga has no step %.100q that waits for a signal", name)
	case x.Signalled:
		return nil
	case r.Status != Running:
		return fmt.Errorf("%w: %s", ErrTooLate, r.Failure)
	}

	// Copy its fields.
	zero := r.fields.zero()
	fields := r.fields.differing(zero, set)
	for _, field := range fields {
		if !slices.Contains(r.mustStep(x).sets, field) {
			return fmt.Errorf("the signal for step %q may not set the field %s: saga.Wait names those that it may",
				x.Name, field)
		}
	}
	before := r.fields.copyOf(r.data)
	r.fields.merge(r.data, set, zero, fields)
	if _, err := r.encode(r.data); err != nil {
		assign(r.data, before) // the turn of a start goes on
		return err
	}
	r.preserve(before)
	if len(fields) > 0 {
		r.overtakeChild(before)
	}

	// End the wait now, or when it begins.
	x.Signalled = true
	if x.Status == Running {
		r.turn.Cancel(r.Private.Timer)
		r.typed.sendSignalled(r.turn, r.ID, x.Name)
	}
	return nil
}

// signalled ends a wait, in a turn of its own. If the next step panics, that turn waits for a fix, where
// the turn of the signal would be rejected.
type signalled[S any] struct{ Step string }

func (c signalled[S]) Apply(t *entity.Turn, data *S) error {
	runOf(t, data).endWait(c.Step)
	return nil
}

func (r run) endWait(name string) {
	// Meanwhile the saga may have been cancelled, or replaced by another with its id.
	if x := r.step(name); x != nil && x.Status == Running && x.Signalled {
		r.succeed(x)
	}
}

// Cancel is the command that undoes a saga, with [ErrCancelled]. A call gets no further try, and the
// undoing waits for one that runs. Cancel does nothing if the saga is being undone already. It is refused
// with [ErrTooLate] if the saga is done, or has begun a step with a nil compensation. Before the start it is
// treated like a [Signal].
type Cancel[S any] struct {
	Reason string // optional, for State.Failure
}

// Apply implements [entity.Command].
func (c Cancel[S]) Apply(t *entity.Turn, data *S) error {
	r := runOf(t, data)
	if r.Status == "" {
		return r.awaitStart(&c)
	}
	return r.cancel(c.Reason)
}

func (r run) cancel(text string) error {
	if text == "" {
		return r.cancelFor(ErrCancelled)
	}
	return r.cancelFor(fmt.Errorf("%w: %s", ErrCancelled, text))
}

func (r run) cancelFor(why error) error {
	switch r.Status {
	case Undoing, Undone:
		return nil
	case Done:
		return fmt.Errorf("%w: the saga is done", ErrTooLate)
	}
	x := r.current()
	if x == nil { // the cancel has waited for the start
		r.turnBack(why)
		return nil
	}
	if x.Permanent {
		return fmt.Errorf("%w: step %q cannot be undone", ErrTooLate, x.Name)
	}

	r.turnBack(why)
	switch x.Sort {
	case waitSort:
		r.fail(x, why)
	case childSort:
		r.undoChild(x.Name)
	case callSort:
		if !r.bundle.StopCall(r.callID(x.Name)) {
			r.setTimer(r.mustStep(x).timeout())
		}
	}
	return nil
}

// removal removes a saga that has ended.
type removal[S any] struct{}

func (removal[S]) Apply(t *entity.Turn, _ *S) error {
	t.Delete()
	return nil
}

// outcome ends the command of a step, or of its undoing.
type outcome inside.Outcome

// Run implements [inside.BundleCommand].
func (c outcome) Run(turn, data any) error {
	return runOf(turn.(*entity.Turn), data).endCommand(inside.Outcome(c))
}

func (r run) endCommand(c inside.Outcome) error {
	x := r.current()
	var refusal error
	if c.Refused {
		refusal = &errkind.Error{Text: c.Text, Kinds: c.Kinds}
	}
	switch {
	case c.Life != 0 && c.Life != r.bundle.Life(): // it is for an earlier saga with this id
	case x == nil || x.Sort != tellSort && x.Sort != childSort:
		return errors.New("the saga waits for no command: it was deleted meanwhile")
	case x.Status == Undoing:
		r.endUndoing(x, refusal)
	case c.Refused:
		r.fail(x, refusal)
	default:
		r.succeed(x)
	}
	return nil
}
