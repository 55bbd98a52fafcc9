package inside

import (
	"context"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/vnode"
)

// OperatorAPI is the side of a [CallRunner] that serves an operator.
type OperatorAPI interface {
	// Worker leads to the other side. A method of the call runner would be compiled again for each app.
	Worker() Worker
	// Answer answers an explain.Question, if this member coordinates. It may be called before Start.
	Answer(question string) ([]byte, error)
	// KeepsHistory reports whether the app has the part entity.History.
	KeepsHistory() bool
	// Give gives an entity a message once, and returns when its turn is durable.
	Give(ctx context.Context, once Once, m Message) error
}

// Message tells an entity what to do with one of its pending items, or is an encoded command.
type Message struct {
	Key  string
	Item string       // see [pending.Item.ID]; or the name of the command
	Head pending.Head // its Form says what to do
	Body []byte       // the result of a call, or the command
}

// Operating is what the dashboard needs to show entities, and to act.
type Operating struct {
	OperatorAPI OperatorAPI // nil unless the app has entities
	Log         *zap.Logger
	// Consult takes a question to the operator API of a member.
	Consult func(ctx context.Context, instance, question string) ([]byte, error)
	// CopyVnode returns the live states of a vnode as a delta, encoded by its owner.
	CopyVnode func(context.Context, vnode.ID) ([]byte, error)
}
