package saga

import (
	"cmp"
	"context"
	"errors"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/base/optional"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// doRequest is the request of the call of a step.
type doRequest[S any] struct {
	Step, ID string
	Insists  bool // no error is final
	Data     S    // of its State only the ID is set
}

func (q doRequest[S]) PartName() string { return q.Step }
func (q doRequest[S]) IDOfCall() string { return q.ID }

// CallGroup takes a pointer, so that the saga is not copied to the heap.
func (q *doRequest[S]) CallGroup() string { return groupOf(&q.Data) }

// groupOf returns the group that a saga names for its calls; empty if it is a group of its own.
func groupOf(data any) string {
	// A call with a longer name is refused, which would stop the saga halfway.
	const longest = 1 << 10
	group := groupFuncOf(reflect.TypeOf(data).Elem()).Of(data)
	if len(group) > longest {
		return uuid.NewSHA1(uuid.NameSpaceOID, []byte(group)).String()
	}
	return group
}

var groupFuncs sync.Map //nolint:gochecknoglobals // a cache: a request knows its kind, but not its plan

// groupFuncOf returns the function that calls the method CallGroup of a kind; nil if it has none.
func groupFuncOf(kind reflect.Type) optional.TextFunc {
	known, found := groupFuncs.Load(kind)
	if !found {
		known, _ = optional.CallGroup.Text(kind) // wrongMethods names a misdeclared one
		groupFuncs.Store(kind, known)
	}
	return known.(optional.TextFunc)
}

// wrongMethods returns an error that names the methods of a kind that are never called.
func wrongMethods(kind reflect.Type) error {
	_, misdeclared := optional.CallGroup.Text(kind)
	return misdeclared
}

// changes is the result of such a call.
type changes[S any] struct {
	Fields []string
	Data   S // only those fields are set
}

// doFunc tries the call of a step on the data of its request. It copies the fields that the call has
// changed to result, and returns their names.
type doFunc func(ctx context.Context, callID string, insists bool, data, result any) ([]string, error)

// undoFunc tries the call that undoes a step.
type undoFunc func(ctx context.Context, callID, undoneID string, data any) error

// doer returns the function for the calls of a step.
func (p *plan) doer(s step) doFunc {
	return func(ctx context.Context, callID string, insists bool, data, result any) ([]string, error) {
		before, err := p.clone(data)
		if err != nil {
			return nil, err
		}
		err = s.call(ctx, callID, data)
		switch {
		case err != nil && insists:
			return nil, inside.Insisted{Err: err}
		case err != nil:
			return nil, err
		}

		// Results that cannot be stored fail the step. One that cannot be undone waits for a fix.
		_, err = p.encode(data)
		switch {
		case err != nil && s.permanent:
			return nil, err
		case err != nil:
			return nil, entity.Final(err)
		}
		changed := p.fields.differing(before, data)
		p.fields.set(result, data, changed)
		return changed, nil
	}
}

func (q doRequest[S]) Done(t *entity.Turn, data *S, result changes[S], err error) {
	runOf(t, data).endCall(q.Step, &q.Data, &result.Data, result.Fields, err)
}

// endCall takes the outcome of the call of a step: some fields of a result, or an error.
func (r run) endCall(name string, request, result any, changed []string, err error) {
	x := r.step(name)
	if errors.Is(err, inside.ErrStopped) {
		err = ErrCancelled
	}
	gaveUp := errors.Is(err, entity.ErrGaveUp)
	switch {
	case err == nil:
		before := r.fields.copyOf(r.data)
		r.takeResult(request, result, changed)
		r.keepConfirmed(r.data, before)
		if !x.Permanent {
			r.preserve(before)
			r.fields.set(request, result, changed)
			r.preserveRequest(name, request)
		}
		r.succeed(x)
	case x.Permanent && gaveUp: // a later release has given it that limit
		r.begin(x)
	case x.Permanent:
		r.fail(x, err)
	default: // also a final error may follow a try whose response was lost
		r.preserveRequest(name, request)
		r.doubt(x, err)
	}
}

// takeResult copies what a call has changed in the data of its request. A signal that has overtaken
// the result belongs to a later step, so its values stay.
func (r run) takeResult(request, result any, changed []string) {
	contested := r.signalledAmong(changed)
	if len(contested) == 0 {
		r.fields.merge(r.data, result, request, changed)
		return
	}

	// Compare copies, since encoding alone changes some values, such as a time.
	before, errBefore := r.clone(request)
	now, errNow := r.clone(r.data)
	if err := errors.Join(errBefore, errNow); err != nil {
		panic(err)
	}
	contested = slices.DeleteFunc(contested, func(name string) bool {
		return r.fields.same(before, now, r.fields.named(name))
	})
	r.fields.merge(r.data, result, request, changed)
	r.fields.merge(r.data, now, before, contested)
}

// signalledAmong returns those of some fields that the signals for later steps may have set.
func (r run) signalledAmong(names []string) (signalled []string) {
	for _, x := range r.Steps {
		if !x.Signalled || x.Status != Pending {
			continue
		}
		s, err := r.stepFor(x)
		if err != nil && r.Status == Running {
			panic(lacking(err))
		}
		if err != nil {
			continue // the saga is being undone, so a release was free to remove the step
		}
		for _, name := range s.sets {
			if slices.Contains(names, name) {
				signalled = append(signalled, name)
			}
		}
	}
	return signalled
}

// undoRequest is the request of the call that undoes a step.
type undoRequest[S any] struct {
	Step, ID string
	Undone   string // the id of the step's call
	Data     S      // as in doRequest
}

func (q undoRequest[S]) PartName() string { return undoing(q.Step) }
func (q undoRequest[S]) IDOfCall() string { return q.ID }

// CallGroup takes a pointer, so that the saga is not copied to the heap.
func (q *undoRequest[S]) CallGroup() string { return groupOf(&q.Data) }

// Done has an error only from an operator.
func (q undoRequest[S]) Done(t *entity.Turn, data *S, _ struct{}, err error) {
	r := runOf(t, data)
	r.endUndoing(r.step(q.Step), err)
}

// timeout returns the deadline of each try of a step, with the default of [entity.CallLimits].
func (s *step) timeout() time.Duration { return cmp.Or(s.limits.Timeout, 30*time.Second) }
