package sheaf

import (
	"context"
	"fmt"

	"github.com/sheaf-go/sheaf/vnode"
)

// Ask sends an event and returns what its update answered with [Answer], once the event is sealed: then the answer holds whatever
// happens. Ask requests an epoch, and events that are asked at the same time share it.
//
// If the update refuses the event, the error is a [*RefusedError], and [App.DeadLetter] does not get it. The event changed nothing,
// provided that the update left the state alone: an error undoes no change (see [App.Update]).
// If the caller has given up before, the next Flush returns a [*RejectedError] instead, whether or not there is such a hook. The other
// errors say whether the event counts: with [ErrNoAnswer] it does. With [ErrAnswerLost], or if ctx ends or the producer was fenced, it
// may count. A program that then asks again gives each request an id, and keeps the last ids with their answers in the state.
//
// The event must have one key, or none. To accept a payment for two keys, ask for one of them, and then send the event to a [Resumable].
//
// Each epoch has a result. So sinks get more of them than one per [Config].Epoch while programs ask, and [Config].Retain records reach
// less far back.
func Ask[A, E any](ctx context.Context, p Asked[E], e E) (A, error) {
	return ask[A](ctx, p, e, false)
}

// AskNow is [Ask], except that it returns as soon as the event is applied. After a crash before the next epoch, the event is applied
// again, perhaps behind others, and the answer may then be another.
func AskNow[A, E any](ctx context.Context, p Asked[E], e E) (A, error) {
	return ask[A](ctx, p, e, true)
}

// Answer answers the sender of the event if it waits for an answer, and does nothing otherwise. The last answer of an update counts; none
// does if the update returns an error.
func Answer[A any](t *Turn, answer A) { vnode.SetAnswer(t, answer) }

// Asked is a [Producer] of an app with events of type E.
type Asked[E any] interface {
	ask(ctx context.Context, e E, now bool) ([]byte, error)
}

func (p *Producer[K, E]) ask(ctx context.Context, e E, now bool) ([]byte, error) {
	return p.p.Ask(ctx, e, now)
}

func ask[A, E any](ctx context.Context, p Asked[E], e E, now bool) (answer A, err error) {
	codec, err := vnode.AnswerCodec[A]()
	if err != nil {
		return answer, err
	}
	text, err := p.ask(ctx, e, now)
	if err != nil {
		return answer, err
	}
	if err := codec.Decode(text, &answer); err != nil {
		return answer, fmt.Errorf("the event counts, but the update answered with another type than %T: %w", answer, err)
	}
	return answer, nil
}
