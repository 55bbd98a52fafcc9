package entity

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"time"
	"unsafe"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/base/reason"
)

// Request is what an entity with a state of type S asks of the outside, with a result of type R.
type Request[S, R any] interface {
	// Done is called exactly once for each call, in a turn of the entity that made it: with the
	// result, or with the final failure. That error has the text of the failure, and is those of
	// App.Errors that the failure was. If the entity was deleted meanwhile, Done is not called.
	Done(t *Turn, state *S, result R, err error)
}

// CallLimits bound the calls of one type. The zero CallLimits work.
type CallLimits struct {
	// Timeout is the deadline of each try; default 30 s. A function that ignores its context keeps running, but its try has failed.
	Timeout time.Duration
	// GiveUpAfter is the time from the call after which a failed try is the last; default 0: a call is tried until it succeeds.
	GiveUpAfter time.Duration
	// Parallel is the number of tries at once; default 1,024. More calls wait.
	Parallel int
}

// ErrGaveUp is in the error that Done gets after [CallLimits].GiveUpAfter. A try may have had its effect nevertheless.
var ErrGaveUp = errors.New("gave up")

// Final marks the error of a try as the last: the call is not tried again, and Done gets the error. Final of nil is nil.
func Final(err error) error {
	if err == nil {
		return nil
	}
	return finalError{err}
}

type finalError struct{ error }

func (e finalError) Unwrap() error { return e.error }

// Calls lists the function that makes the calls with requests of type Q. The coordinator runs it, once the turn that called is sealed. After an
// error or a panic it is tried again, with pauses that grow from one second to 32.
//
// A crash may also repeat a try that has succeeded. So pass the call's id to the other side, as the header Idempotency-Key or the like: it is the same for
// all tries of a call, and differs between calls.
func Calls[Q Request[S, R], S, R any](try func(ctx context.Context, callID string, request Q) (R, error), limits CallLimits) Part {
	requests, results := typeOf[Q](), typeOf[R]()
	o := &outside{limits: CallLimits{cmp.Or(limits.Timeout, 30*time.Second), limits.GiveUpAfter, cmp.Or(limits.Parallel, 1024)}}
	o.result = &results.valueType
	o.try = func(ctx context.Context, id string, body []byte) (encoded, error) {
		request, err := requests.decode(body)
		if err != nil {
			return encoded{}, err
		}
		result, err := try(ctx, id, request)
		if err != nil {
			return encoded{}, err
		}
		return results.encode(result)
	}
	o.decode = func(body []byte, result encoded) (_ runnable, err error) {
		var d done[S, R, Q]
		if d.request, err = requests.decode(body); err == nil && result.form == formResult {
			d.result, err = results.decode(result.body)
		}
		d.err = failureOf(result)
		return d, err
	}
	p := Part{kind: reflect.TypeFor[S](), of: &requests.valueType, outside: o, fault: results.fault}
	if try == nil || limits.Timeout < 0 || limits.GiveUpAfter < 0 || limits.Parallel < 0 {
		p.fault = fmt.Errorf("the function of %v is nil, or one of its limits is negative", requests.goType)
	}
	return p
}

// outside makes the calls of one type.
type outside struct {
	limits CallLimits
	result *valueType
	try    func(ctx context.Context, id string, request []byte) (encoded, error)
	decode func(request []byte, result encoded) (runnable, error)
}

func (l *listing) call(key, name string) (*listed, error) {
	x, err := l.named(key, name)
	if err == nil && x.outside == nil {
		return nil, fmt.Errorf("%w: %v is not listed with entity.Calls", ErrUnknownCommand, x.name)
	}
	return x, err
}

// failureOf returns the error for Done; nil if the call has a result.
func failureOf(result encoded) error {
	if result.form == formResult {
		return nil
	}
	failure := cmp.Or(result.failure, &reason.Error{Text: string(result.body)})
	if result.form == formGaveUp {
		return fmt.Errorf("%w: %w", ErrGaveUp, failure)
	}
	return failure
}

// done is the end of a call.
type done[S, R any, Q Request[S, R]] struct {
	request Q
	result  R
	err     error
}

func (d done[S, R, Q]) run(t *Turn, field unsafe.Pointer) error {
	state := stateIn[S](field)
	d.request.Done(t, state, d.result, d.err)
	keep(field, state)
	return nil
}

// Call calls the outside once this turn is sealed, with the function that [Calls] lists for the request. The entity takes other commands meanwhile,
// and then gets a turn with the request's method Done. Call panics if the app does not list the request, or if it is of another kind of entity.
func Call[S, R any, Q Request[S, R]](t *Turn, request Q) {
	x := t.mustList(reflect.TypeFor[Q]())
	e := mustFit(typeOf[Q]().encode(request))
	if kind := kindIn(t.key); kind != x.name.kind || x.outside == nil {
		panic(fmt.Errorf("%w: %v is no call of the kind %s", ErrUnknownCommand, x.name, kind))
	}
	now := t.Now().UnixMilli()
	t.timers++ // tells the calls of one turn apart
	id := uuid.NewSHA1(uuid.NameSpaceOID, fmt.Appendf(nil, "%q %q %q %d %d %d", t.list.app, t.key, t.turn.Origin(), t.turn.Position(), now, t.timers)).String()
	call := Pending{At: now + firstPause.Milliseconds(), Name: e.name, Body: e.body, Call: id, Since: now}
	t.added = append(t.added, staged{Pending: call})
	t.list.notices.Emit(t.turn, notice{Key: t.key, Call: id, Name: e.name})
}
