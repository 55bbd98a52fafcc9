package saga

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// run is a saga in one of its turns. Between two turns, a saga that has not ended has exactly one step
// that is running or undoing, and waits for the outcome of that:
//
//	pending ──▶ running ──▶ done ──▶ undoing ──▶ undone
//	   │           │  └── in doubt ──────┘  └──▶ abandoned
//	   │           └──▶ failed
//	   └──▶ skipped
type run struct {
	*plan
	*State
	turn   *entity.Turn
	bundle inside.Turn[entity.Event]
	data   any // points to the kind, which holds the State
}

func runOf(t *entity.Turn, data any) run {
	bundle := inside.TurnOf[entity.Event](t)
	p := bundle.Rules().(*plan)
	return run{p, p.fields.state(data), t, bundle, data}
}

// Around implements [inside.Rules]. A command of the program may overwrite fields, or delete the saga.
func (p *plan) Around(turn, data any, method func() error) (err error) {
	r := runOf(turn.(*entity.Turn), data)
	var before any
	if _, exposed := r.lastWithoutSnapshot(); exposed {
		if before, err = p.clone(data); err != nil { // the method may change a list in place
			panic(err)
		}
	}
	if err := method(); err != nil {
		return err
	}
	switch {
	case r.bundle.Deleted() && r.owesUndoing():
		return errOwesUndoing
	case r.bundle.Deleted():
		r.releaseChildren()
		if parent := r.Private.Parent; parent != nil {
			r.reportLoss(*parent, "was deleted")
		}
	case before != nil:
		r.preserve(before)
	}
	r.dropCopies(r.bundle.DroppedCopies())
	return nil
}

var errOwesUndoing = errors.New("the saga cannot be deleted, since nothing would undo its steps: " +
	"give it saga.Cancel, and delete it once it has ended; " +
	"or, to leave its effects as they are, first set its Status to saga.Undone")

// owesUndoing reports whether the saga has not ended, and a step may have had its effect.
func (r run) owesUndoing() bool {
	mayStand := func(x StepState) bool {
		return hasEffect(x.Sort) && (x.Status == Running || x.Status == Done || x.Status == Undoing)
	}
	return (r.Status == Running || r.Status == Undoing) && slices.ContainsFunc(r.Steps, mayStand)
}

// Step implements [inside.Rules].
func (p *plan) Step(data any) string {
	if reflect.ValueOf(data).IsNil() {
		return ""
	}
	for _, x := range p.fields.state(data).Steps {
		if x.Status == Running || x.Status == Undoing {
			return x.Name
		}
	}
	return ""
}

// proceed follows the end of a step or an undoing. It begins the next one, or ends the saga.
func (r run) proceed() {
	r.turn.Cancel(r.Private.Timer)
	r.Private.Timer = 0
	r.Private.Graced = false
	r.Private.Overtaken = nil
	r.Private.Confirmed = nil
	r.Private.Dropped = nil
	if r.Status == Running {
		next := r.find(func(x StepState) bool { return x.Status == Pending })
		if next == nil {
			r.end(Done)
		} else {
			r.reach(next)
		}
		return
	}
	for i, x := range slices.Backward(r.Steps) {
		if x.Status == Done {
			r.undo(&r.Steps[i])
			return
		}
	}
	r.end(Undone)
}

func (r run) end(status Status) {
	r.Status = status
	if parent := r.Private.Parent; parent != nil {
		r.reportEnd(*parent)
	} else {
		r.retire()
	}
}

// retire follows the end of a saga that no parent can undo any more.
func (r run) retire() {
	r.Private.Snapshots = nil
	r.releaseChildren()
	r.typed.sendRemoval(r.turn, r.ID, r.keep)
}

func (r run) begin(x *StepState) {
	s := r.mustStep(x)
	x.Status = Running
	switch {
	case x.Sort == sleepSort:
		r.sleep(x, s)
	case x.Sort != waitSort:
		if err := r.send(x, s); err != nil {
			r.fail(x, err)
		}
	case x.Signalled:
		r.succeed(x)
	default:
		r.setTimer(s.patience)
	}
}

// send makes the call of a step, or sends its command. After an error it has done neither.
func (r run) send(x *StepState, s *step) (err error) {
	defer r.failIfOrdered(&err)
	switch x.Sort {
	case tellSort:
		return r.tell(x, s)
	case childSort:
		return r.startChild(x, s)
	}
	r.typed.call(r, x.Name)
	return nil
}

// tell sends the command of a step, unless that or its undoing could not be sent, as to too long an id.
func (r run) tell(x *StepState, s *step) error {
	command := s.tell(r.data)
	err := r.bundle.CheckSend(command)
	if err == nil && !x.Permanent {
		err = r.bundle.CheckSend(s.undoTell(r.data))
	}
	if err != nil && !r.committed() {
		return err
	}
	r.bundle.Send(command, r.committed())
	return nil
}

func (r run) undo(x *StepState) {
	x.Status = Undoing
	if !hasEffect(x.Sort) {
		r.endUndoing(x, nil)
	} else if err := r.sendUndoing(x); err != nil {
		r.endUndoing(x, err)
	}
}

// sendUndoing is send for the undoing of a step.
func (r run) sendUndoing(x *StepState) (err error) {
	defer r.failIfOrdered(&err)
	switch x.Sort {
	case tellSort:
		r.bundle.Send(r.mustStep(x).undoTell(r.seenBy(x.Name)), true)
	case childSort:
		r.undoChild(x.Name)
	default:
		r.typed.callUndoing(r, r.mustStep(x).name)
	}
	return nil
}

func (r run) succeed(x *StepState) {
	x.Status = Done
	r.proceed()
}

// fail ends a step that is not to be undone. Past the point of no return only an operator can do that.
func (r run) fail(x *StepState, why error) {
	x.Failure = textOf(why)
	if r.committed() {
		x.Status = Abandoned
	} else {
		x.Status = Failed
		r.turnBack(fmt.Errorf("step %s: %w", x.Name, why))
		r.noteDoubt(x, why)
	}
	r.proceed()
}

// noteDoubt follows the failure of a step that is not undone. If its command was refused, the undoing
// would take back what the receiver has never committed.
func (r run) noteDoubt(x *StepState, why error) {
	if !errors.Is(why, entity.ErrInDoubt) {
		return
	}
	r.Private.Kinds = (&errkind.Error{Kinds: r.Private.Kinds}).WithDoubt().Kinds
	r.bundle.Warn(x.Name, fmt.Errorf("its effect may stand, and the saga does not compensate it: %w", why))
}

// doubt ends a step that has failed, but may have had its effect. So it is undone like one that is done.
func (r run) doubt(x *StepState, why error) {
	x.Failure = textOf(why)
	r.turnBack(fmt.Errorf("step %s: %w", x.Name, why))
	r.succeed(x)
}

// endUndoing follows an undoing that has succeeded, or that an operator has ended with an error.
func (r run) endUndoing(x *StepState, err error) {
	if err != nil {
		r.abandon(x, err)
		return
	}
	x.Status = Undone
	r.proceed()
}

// abandon ends a step that may stand in part.
func (r run) abandon(x *StepState, why error) {
	x.Status = Abandoned
	x.Failure = textOf(why)
	r.proceed()
}

// turnBack decides that the saga is undone. The first reason stays.
func (r run) turnBack(why error) {
	if r.Status != Running {
		return
	}
	own := errkind.Portable(why, []error{ErrCancelled, ErrTimeout, entity.ErrGaveUp})
	r.Status = Undoing
	r.Failure = textOf(why)
	reason := errkind.Error{Kinds: slices.Concat(errkind.KindsOf(own), errkind.KindsOf(why))}
	r.Private.Kinds = reason.WithoutDoubt().Kinds // a compensation may follow; see noteDoubt
}

func (r run) setTimer(d time.Duration) {
	r.Private.Timer = r.typed.sendTimeUp(r.turn, r.ID, d)
}

// mustStep returns the step of this release. If only a later one has it, the turn waits.
func (r run) mustStep(x *StepState) *step {
	s, err := r.stepFor(*x)
	if err != nil {
		panic(lacking(err))
	}
	return s
}

// callID returns the id of the call with a name.
func (r run) callID(name string) string {
	return uuid.NewSHA1(uuid.NameSpaceOID, []byte(r.Private.Token+name)).String()
}

// copyFields copies the saga into a request: of its State, the function of a call gets only the ID.
func (r run) copyFields(into, from any) {
	assign(into, from)
	*r.fields.state(into) = State{ID: r.ID}
}

// textOf returns the text of an error, fit to be stored.
func textOf(err error) string {
	const most = 1200
	text := err.Error()
	return strings.ToValidUTF8(text[:min(len(text), most)], "\uFFFD")
}
