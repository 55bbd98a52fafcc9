package entity

import (
	"errors"
	"fmt"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/vnode"
)

// One value that is over its limit ends the method with a panic, since Send, Put and the like return no error. But a
// client has most likely chosen that value, and no fix can help it. So the command is refused, as if its method had
// returned the error, and so is a join. It stays a fault where nothing can be refused: in Done, Refused, Failed, Leave,
// an Undo and a saga.

// oversized is the value of such a panic. Its text may reach a client.
type oversized struct{ error }

func (e oversized) Unwrap() error { return e.error }

// idTooLong returns such an error for the key of an entity. It names only the kind, since the id may be another
// client's business.
func idTooLong(key string, limit int) error {
	tooLong := &vnode.KeyTooLongError{Len: len(key), Limit: limit}
	return oversized{fmt.Errorf("the id of an entity of the kind %s: %w", kindIn(key), tooLong)}
}

// markOversized is deferred around work that panics with [sheaf.ErrTooLarge] only for one value.
func markOversized() {
	value := recover()
	if err, is := value.(error); is && errors.Is(err, sheaf.ErrTooLarge) {
		panic(oversized{err})
	}
	if value != nil {
		panic(value)
	}
}

// oversizedIn returns nil unless a fault of the job's method is such a panic.
func (j *job) oversizedIn(fault error) error {
	if why, is := errors.AsType[oversized](fault); is && !j.part.bundled {
		return why.error
	}
	return nil
}

// mayBeRefused reports whether the job is a command that has had no step yet, or a join.
func (j *job) mayBeRefused() bool {
	_, isJoin := j.runnable.(anyJoining)
	return isJoin || j.role == firstRun || j.role == passing
}

// refusalFor returns the refusal that takes the place of such a fault, and any other error as it is.
func (j *job) refusalFor(err error) error {
	why := j.oversizedIn(err)
	switch {
	case why == nil:
		return err
	case j.insist != nil:
		return j.insist(why)
	}
	return why
}

// refuseAfterSteps is [job.refusalFor] right after the method of a later run, so that the undoings follow.
func (t *Turn) refuseAfterSteps(j *job, err error) error {
	t.rows.mu.Lock()
	defer t.rows.mu.Unlock()
	fault := err
	if t.rows.fault != nil && !isFault(err) { // a goroutine of the method has met the limit
		fault = t.rows.fault
	}
	if j.oversizedIn(fault) == nil || !t.steps.RefuseOversized() {
		return err
	}
	if j.oversizedIn(t.rows.fault) != nil {
		t.rows.fault = nil
	}
	return j.refusalFor(fault)
}
