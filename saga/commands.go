package saga

import (
	"errors"
	"fmt"
	"slices"

	"github.com/google/uuid"
	"github.com/zeebo/xxh3"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/base/reason"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// Start is the command that begins a saga. While the saga is kept, the same command again does nothing,
// and one with another input is refused with [sheaf.ErrIDReused], unless a migration has converted the saga.
type Start[S any] struct {
	Input S // its State is ignored
	// Key fixes the ids of the calls, together with the saga's kind and id. Without it they are fixed by
	// this turn, so a Start that is given again after a restore makes its calls under new ids.
	Key string `json:",omitempty"`
}

// Apply implements [entity.Command].
func (c Start[S]) Apply(t *entity.Turn, data *S) error {
	return runOf(t, data).start(&c.Input, c.Key)
}

func (r run) start(from any, key string) error {
	input, err := r.encode(from)
	if err != nil {
		return err
	}
	hash := xxh3.Hash(input)
	if r.Private.Input != 0 && r.Private.Input != hash {
		return fmt.Errorf("the saga began with another input: %w", sheaf.ErrIDReused)
	}
	if r.Status != "" {
		return nil
	}

	assign(r.data, from)
	*r.State = State{ID: r.turn.ID(), Status: Running, Private: private{Input: hash}}
	r.Private.Token = r.bundle.NewID()
	if key != "" {
		name := fmt.Appendf(nil, "%q%q", r.typed.key(r.ID), key)
		r.Private.Token = uuid.NewSHA1(uuid.NameSpaceOID, name).String()
	}
	for _, s := range r.steps {
		r.Steps = append(r.Steps, StepState{Name: s.name, Sort: s.sort, Status: Pending, Permanent: s.permanent})
	}
	r.proceed()
	return nil
}

// Signal is the command that ends a [Wait]. It may come at any time after the start, and only the first
// for a step counts. It is refused with [entity.ErrNotFound] before the start, and with [ErrTooLate] if the
// saga is being undone. A saga that began without the step ignores it.
type Signal[S any] struct {
	Step string
	Set  S // those of its fields that are not zero are copied into the saga at once; its Wait must name them
}

// Apply implements [entity.Command].
func (c Signal[S]) Apply(t *entity.Turn, data *S) error {
	return runOf(t, data).signal(c.Step, &c.Set)
}

func (r run) signal(name string, set any) error {
	x := r.step(name)
	switch {
	case r.Status == "":
		return entity.ErrNotFound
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
	r.fields.merge(r.data, set, zero, fields)
	if _, err := r.encode(r.data); err != nil {
		return err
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
	if x := r.step(name); x != nil && x.Status == Running { // else it was cancelled meanwhile
		r.succeed(x)
	}
}

// Cancel is the command that undoes a saga, with [ErrCancelled]. A step that is under way may end first;
// a call has its Timeout for that. Cancel does nothing if the saga is being undone already. It is refused
// with [entity.ErrNotFound] before the start, and with [ErrTooLate] if the saga is done, or has begun a
// step without an undoing.
type Cancel[S any] struct {
	Reason string // optional, for State.Failure
}

// Apply implements [entity.Command].
func (c Cancel[S]) Apply(t *entity.Turn, data *S) error {
	return runOf(t, data).cancel(c.Reason)
}

func (r run) cancel(text string) error {
	switch r.Status {
	case "":
		return entity.ErrNotFound
	case Undoing, Undone:
		return nil
	case Done:
		return fmt.Errorf("%w: the saga is done", ErrTooLate)
	}
	x := r.current()
	if x.Permanent {
		return fmt.Errorf("%w: step %q cannot be undone", ErrTooLate, x.Name)
	}

	why := ErrCancelled
	if text != "" {
		why = fmt.Errorf("%w: %s", ErrCancelled, text)
	}
	r.turnBack(why)
	switch x.Sort {
	case waitSort:
		r.fail(x, why)
	case callSort:
		r.setTimer(r.mustStep(x).timeout())
	}
	return nil
}

// timeUp ends the wait for a signal, or for the call of a saga that was cancelled.
type timeUp[S any] struct{}

func (timeUp[S]) Apply(t *entity.Turn, data *S) error {
	runOf(t, data).timeOut()
	return nil
}

func (r run) timeOut() {
	x := r.current()
	if x.Sort == waitSort {
		r.fail(x, ErrTimeout)
		return
	}
	ended := r.turn.CancelCall(r.callID(x.Name))
	if ended {
		r.doubt(x, ErrCancelled)
	}
}

// removal removes a saga that has ended.
type removal[S any] struct{}

func (removal[S]) Apply(t *entity.Turn, _ *S) error {
	t.Delete()
	return nil
}

// outcome ends the command of a step, or of its undoing.
type outcome[S any] inside.Outcome

func (c outcome[S]) Apply(t *entity.Turn, data *S) error {
	return runOf(t, data).endCommand(inside.Outcome(c))
}

func (r run) endCommand(c inside.Outcome) error {
	x := r.current()
	var refusal error
	if c.Refused {
		refusal = &reason.Error{Text: c.Text, Kinds: c.Kinds}
	}
	switch {
	case x == nil || x.Sort != tellSort:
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
