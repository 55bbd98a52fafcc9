package bridge

import (
	"context"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
)

// answerTime is how long an actor may take to answer messages before they are sent again.
const answerTime = 10 * time.Second

// Sink sends the messages of an output to an actor, for [sheaf.Output.To]. The actor answers [sheaf.Messages] with the position of
// the last one. If it does not answer within ten seconds, or answers with anything else, they are sent again; the same may happen after a
// crash. An actor that stores its position gets each message once; see [Resumer].
func Sink[M any](system *actor.ActorSystem, pid *actor.PID) sheaf.Sink[M] {
	return &sink[M]{system, pid}
}

// Resumer is a [Sink] for an actor that stores the position of the last message together with what it makes of the messages. So each
// message has its effect once, whatever crashes. The actor answers every [sheaf.Messages] and every [Resume] with the position that it has
// stored, and takes only messages that begin there:
//
//	case sheaf.Messages[Alert]:
//		if m.After == a.at {
//			a.store(m) // with m.Last(), which becomes a.at
//		}
//		c.Respond(a.at)
//	case bridge.Resume:
//		c.Respond(a.at)
func Resumer[M any](system *actor.ActorSystem, pid *actor.PID) sheaf.Sink[M] {
	return &resumer[M]{sink[M]{system, pid}}
}

type sink[M any] receiver

// Emit sends messages and waits for the answer.
func (s *sink[M]) Emit(ctx context.Context, m sheaf.Messages[M]) error {
	what := fmt.Sprintf("the messages of output %q after %q", m.Output, m.After)
	at, err := (*receiver)(s).position(ctx, m, what)
	if err == nil && at != m.Last() {
		return (*receiver)(s).failed(what, fmt.Sprintf("it stands at %q", at))
	}
	return err
}

type resumer[M any] struct{ sink[M] }

var _ sheaf.Resumer = (*resumer[int])(nil)

// Resume asks the actor for its position.
func (s *resumer[M]) Resume(ctx context.Context, output string) (sheaf.MessagePosition, error) {
	return (*receiver)(&s.sink).position(ctx, Resume{output}, fmt.Sprintf("the question for its position in output %q", output))
}

// position sends a message whose answer is a position.
func (r *receiver) position(ctx context.Context, message any, what string) (at sheaf.MessagePosition, err error) {
	answer, err := r.request(ctx, message, what)
	if err != nil {
		return at, err
	}
	at, ok := answer.(sheaf.MessagePosition)
	if !ok {
		return at, &MessageError{Got: fmt.Sprintf("%T", answer), Want: fmt.Sprintf("%T", at)}
	}
	return at, nil
}

// receiver is an actor that receives messages.
type receiver struct {
	system *actor.ActorSystem
	pid    *actor.PID
}

// request sends a message, and waits for an answer that is no error. A temporary actor receives the answer, since a future of protoactor
// cannot wait for a context.
func (r *receiver) request(ctx context.Context, message any, what string) (any, error) {
	answers := make(chan any, 1)
	ear := r.system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		switch m := c.Message().(type) {
		case actor.SystemMessage, actor.AutoReceiveMessage:
		default:
			select {
			case answers <- m:
			default: // only the first answer counts
			}
		}
	}))
	defer r.system.Root.Stop(ear)
	r.system.Root.RequestWithCustomSender(r.pid, message, ear)
	timer := time.NewTimer(answerTime)
	defer timer.Stop()
	select {
	case answer := <-answers:
		switch m := answer.(type) {
		case *actor.DeadLetterResponse:
			return nil, r.failed(what, "there is no such actor")
		case error:
			return nil, fmt.Errorf("%w: %w", r.failed(what, "it answered with an error"), m)
		}
		return answer, nil
	case <-timer.C:
		return nil, r.failed(what, fmt.Sprintf("no answer in %v", answerTime))
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (r *receiver) failed(what, reason string) error {
	return &UndeliveredError{PID: r.pid.Id, What: what, Reason: reason}
}
