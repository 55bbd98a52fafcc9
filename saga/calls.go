package saga

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// doRequest is the request of the call of a step.
type doRequest[S any] struct {
	Step, ID string
	Insists  bool // no error is final
	Data     S    // of its State only the ID is set
}

func (q doRequest[S]) PartName() string { return q.Step }
func (q doRequest[S]) CallID() string   { return q.ID }

// changes is the result of such a call.
type changes[S any] struct {
	Fields []string
	Data   S // only those fields are set
}

// doer returns the function for the calls of a step.
func (p *plan[S]) doer(s Step[S]) func(context.Context, string, doRequest[S]) (changes[S], error) {
	return func(ctx context.Context, callID string, q doRequest[S]) (c changes[S], _ error) {
		before, err := p.clone(&q.Data)
		if err != nil {
			return c, err
		}
		err = s.call(ctx, callID, &q.Data)
		switch {
		case err != nil && q.Insists:
			return c, inside.Insisted{Err: err}
		case err != nil:
			return c, err
		}

		// Results that cannot be stored fail the step. One that cannot be undone waits for a fix.
		_, err = p.encode(q.Data)
		switch {
		case err != nil && s.permanent:
			return c, err
		case err != nil:
			return c, entity.Final(err)
		}
		c.Fields = p.fields.differing(&before, &q.Data)
		p.fields.set(&c.Data, &q.Data, c.Fields)
		return c, nil
	}
}

func (q doRequest[S]) Done(t *entity.Turn, data *S, result changes[S], err error) {
	r := runOf(t, data)
	x := r.step(q.Step)
	gaveUp := errors.Is(err, entity.ErrGaveUp)
	switch {
	case err == nil:
		r.fields.set(data, &result.Data, result.Fields)
		r.succeed(x)
	case x.Permanent && gaveUp: // a later release has given it that limit
		r.begin(x)
	case x.Permanent:
		r.fail(x, err)
	default: // also a final error may follow a try whose response was lost
		r.doubt(x, err)
	}
}

// undoRequest is the request of the call that undoes a step.
type undoRequest[S any] struct {
	Step, ID string
	Undone   string // the id of the step's call
	Data     S      // as in doRequest
}

func (q undoRequest[S]) PartName() string { return undoing(q.Step) }
func (q undoRequest[S]) CallID() string   { return q.ID }

// undoer returns the function for the calls that undo a step.
func (p *plan[S]) undoer(s Step[S]) func(context.Context, string, undoRequest[S]) (struct{}, error) {
	return func(ctx context.Context, callID string, q undoRequest[S]) (struct{}, error) {
		if err := s.undoCall(ctx, callID, q.Undone, q.Data); err != nil {
			return struct{}{}, inside.Insisted{Err: err}
		}
		return struct{}{}, nil
	}
}

// Done has an error only from an operator.
func (q undoRequest[S]) Done(t *entity.Turn, data *S, _ struct{}, err error) {
	r := runOf(t, data)
	r.endUndoing(r.step(q.Step), err)
}

// timeout returns the deadline of each try of a step, with the default of [entity.CallLimits].
func (s *Step[S]) timeout() time.Duration { return cmp.Or(s.limits.Timeout, 30*time.Second) }
