package saga

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// typedMessages lists and sends the commands and calls of a saga, whose types name its kind. Everything
// else is ordinary code, which a program does not compile again for each kind.
type typedMessages interface {
	key(id string) string

	commands() []inside.NamedPart[entity.Part]
	calls(entity.CallLimits, doFunc) entity.Part
	undoCalls(entity.CallLimits, undoFunc) entity.Part

	call(r run, step string)
	callUndoing(r run, step string)
	report(r run, end childEnd) any
	sendSignalled(t *entity.Turn, id, step string)
	sendTimeUp(t *entity.Turn, id string, after time.Duration) entity.Timer
	sendRemoval(t *entity.Turn, id string, after time.Duration)
}

// adapter implements [typedMessages] for the kind S.
type adapter[S any] struct{}

func (*adapter[S]) key(id string) string { return entity.Key[S](id) }

func (*adapter[S]) commands() []inside.NamedPart[entity.Part] {
	return []inside.NamedPart[entity.Part]{
		{Name: "Start", Part: entity.Applies[Start[S]]()},
		{Name: signalName, Part: entity.Applies[Signal[S]](), Patch: true},
		{Name: "Cancel", Part: entity.Applies[Cancel[S]]()},
		{Name: signalledName, Part: entity.Applies[signalled[S]]()},
		{Name: timeUpName, Part: entity.Applies[timeUp[S]]()},
		{Name: "removal", Part: entity.Applies[removal[S]]()},
		{Name: startByParentName, Part: entity.Applies[startByParent[S]](), Unlisted: true},
	}
}

func (*adapter[S]) calls(limits entity.CallLimits, do doFunc) entity.Part {
	return entity.Calls(func(ctx context.Context, callID string, q doRequest[S]) (c changes[S], err error) {
		c.Fields, err = do(ctx, callID, q.Insists, &q.Data, &c.Data)
		return c, err
	}, limits)
}

func (*adapter[S]) undoCalls(limits entity.CallLimits, undo undoFunc) entity.Part {
	return entity.Calls(func(ctx context.Context, callID string, q undoRequest[S]) (struct{}, error) {
		if err := undo(ctx, callID, q.Undone, &q.Data); err != nil {
			return struct{}{}, inside.Insisted{Err: err}
		}
		return struct{}{}, nil
	}, limits)
}

func (*adapter[S]) call(r run, step string) {
	q := doRequest[S]{Step: step, ID: r.callID(step), Insists: r.committed()}
	r.copyFields(&q.Data, r.data)
	entity.Call(r.turn, q)
}

func (*adapter[S]) callUndoing(r run, step string) {
	q := undoRequest[S]{Step: step, ID: r.callID(undoing(step)), Undone: r.callID(step)}
	r.copyFields(&q.Data, r.seenBy(step))
	entity.Call(r.turn, q)
}

// report returns a command for a parent, whose kind is not stored in it.
func (*adapter[S]) report(r run, end childEnd) any {
	c := &fromChild[struct{}, S]{End: end}
	r.copyFields(&c.Data, r.data)
	return c
}

func (*adapter[S]) sendSignalled(t *entity.Turn, id, step string) {
	entity.Send(t, id, signalled[S]{step})
}

func (*adapter[S]) sendTimeUp(t *entity.Turn, id string, after time.Duration) entity.Timer {
	return entity.SendAfter(t, after, id, timeUp[S]{})
}

func (*adapter[S]) sendRemoval(t *entity.Turn, id string, after time.Duration) {
	entity.SendAfter(t, after, id, removal[S]{})
}
