package sheaf

import (
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/vnode"
)

// Output is a named stream of messages that leave an app. Updates emit them, and the output's sink takes them once their epoch is sealed:
// all of them and in order, also after a crash. A sink that stores its position gets none twice (see [Sink]).
//
// An app lists its outputs in [App].Outputs, each with its sink.
type Output[M any] struct {
	name  string
	codec Codec[M]
}

// NewOutput returns an output with messages of type M. The store keeps how far each output is, by name.
func NewOutput[M any](name string) *Output[M] {
	if m, is := any(new(M)).(selfCoded[M]); is {
		return &Output[M]{name, codec.Steady(m.ownCodec())}
	}
	return &Output[M]{name, codec.Steady(vnode.DefaultCodec[M]())}
}

// selfCoded is a type of messages that chooses its codec.
type selfCoded[M any] interface{ ownCodec() Codec[M] }

// Name returns the name of the output.
func (o *Output[M]) Name() string { return o.name }

// Emit adds a message to the output. The message is encoded at once. It leaves the app when the event is sealed, after all earlier messages
// that events of the same key have emitted; it never does if the update returns an error.
//
// Emit panics if the app does not list the output, or if the message has more than 1 MiB.
func (o *Output[M]) Emit(t *Turn, m M) { vnode.Emit(t, o.name, o.codec, m) }

// To returns the output with its sink, for [App].Outputs. In a cluster, the sink of the coordinator takes the messages (see [Open]). A
// member of a static cluster that is not its merger needs no sink: nil.
func (o *Output[M]) To(s Sink[M]) Outlet { return merger.NewOutlet(o.name, o.codec, s) }

// Result is an output with one message for each sealed epoch, which is made from the states of all keys at that epoch. K is the type of the
// keys, S of their states, and R of the result.
type Result[K Key, S, R any] struct{ fold vnode.Result[K, S, R] }

// NewResult returns a result. The store keeps how far its sink is, by name.
//
// The function fold adds the state of one key to the partial result of some keys, which starts as the zero R. The function merge adds one
// partial result to another. It runs in a vnode, which folds only groups of keys that changed, and merges their partial results with the
// ones that it kept. It also merges the partial results of all vnodes. At the first call, into is the zero R.
//
// The result must not depend on the order of the keys, nor on how they are grouped. So merge must not count its calls, and a result must not
// hold the sum of floating-point numbers, whose last bits depend on the order. The function Laws of package sheaftest checks this.
func NewResult[K Key, S, R any](name string, fold func(r *R, k K, state *S), merge func(into *R, from R)) *Result[K, S, R] {
	partials := codec.Steady(vnode.DefaultCodec[R]())
	return &Result[K, S, R]{vnode.Result[K, S, R]{Name: name, Fold: fold, Merge: merge, Codec: partials}}
}

// Name returns the name of the result.
func (r *Result[K, S, R]) Name() string { return r.fold.Name }

// To returns the result with its sink, for [App].Outputs, like [Output.To]. The sink gets each result by itself, and all in the order of
// their epochs.
func (r *Result[K, S, R]) To(s Sink[R]) Outlet { return merger.NewResultOutlet(&r.fold, s) }

// Types of other packages for outputs.
type (
	// Outlet is an output with its sink.
	//
	//	struct {
	//		Name      string
	//		Shape     string                                             // fields and types of a message, see [vnode.Shape]
	//		Faults    []vnode.TypeFault                                  // parts of a message that its codec would lose
	//		Resume    func(ctx context.Context) (MessagePosition, error) // see [Resumer]; nil if the sink stores no position
	//		Emit      func(ctx context.Context, m Encoded) error         // nil if there is no sink here
	//		Fold      any
	//		Merge     func(partials [][]byte) ([]byte, error)
	//		Feed      bool
	//		EmitBatch func(ctx context.Context, batch []Encoded) error
	//		Unused    error
	//	}
	Outlet = merger.Outlet
	// Sink takes the messages of an output, in order, each only after its epoch is sealed. After an error, or a crash, it gets the
	// same messages again, with the same positions. A sink that is slow or fails delays neither the epochs nor other sinks: what it has not
	// taken waits in the store (see [Config].BacklogBytes).
	//
	// A sink gets each message exactly once if it is also a [Resumer]: it then stores the last position together with the messages, and
	// refuses messages if After is not the position that it has stored. Package sqlsink does that in any database.
	//
	//	interface {
	//		Emit(ctx context.Context, m Messages[M]) error
	//	}
	Sink[M any] = merger.Sink[M]
	// BatchSink is a [Sink] that takes all epochs that wait in one call, and so keeps up with hundreds of epochs a second. Sheaf then calls
	// EmitBatch instead of Emit. A batch has at least one element. Each has messages of one epoch, and continues the one before. After an error the
	// sink gets the same messages again, but in other batches.
	//
	// A type that embeds a BatchSink does not count as one, since the embedded EmitBatch would bypass the type's own Emit. To wrap a
	// BatchSink, keep it in a named field.
	//
	//	interface {
	//		Sink[M]
	//		EmitBatch(ctx context.Context, batch []Messages[M]) error
	//	}
	BatchSink[M any] = merger.BatchSink[M]
	// SinkFunc is a function that serves as a [Sink].
	//
	//	func (f SinkFunc[M]) Emit(ctx context.Context, m Messages[M]) error
	SinkFunc[M any] = merger.SinkFunc[M]
	// Resumer is a [Sink] that stores how far it is. Resume returns the position of the last message that it holds of an output;
	// zero if it holds none.
	//
	//	interface {
	//		Resume(ctx context.Context, output string) (MessagePosition, error)
	//	}
	Resumer = merger.Resumer
	// Messages are consecutive messages of one output and one epoch, at least one.
	//
	//	struct {
	//		Output string
	//		After  MessagePosition // position of the message before them; zero if there is none
	//		All    []Message[M]
	//		Cuts   map[string]uint64
	//	}
	//	func (m Messages[M]) Last() MessagePosition
	Messages[M any] = merger.Messages[M]
	// Message is a message of an output.
	//
	//	struct {
	//		Position MessagePosition
	//		Value    M
	//	}
	Message[M any] = merger.Message[M]
	// MessagePosition is the place of a message in its output. Positions only grow, and have gaps.
	//
	//	struct {
	//		Store uuid.UUID // the store that sealed the message
	//		Epoch vnode.Epoch
	//		N     uint64 // number of the message in its epoch, from 1
	//	}
	//	func (p MessagePosition) String() string
	MessagePosition = merger.MessagePosition
	// PositionError says that the position that a sink has stored does not fit the store: the sink has lost messages, belongs to another
	// store, or is ahead of a store that was put back from a copy. [Status] shows it under Problems, and the output waits. Restore the sink or
	// the store; or set the sink's position to Known, to continue from what the store knows.
	//
	//	struct {
	//		Output string
	//		Stored merger.MessagePosition // position that the sink has stored
	//		Known  merger.MessagePosition // position of the last message that it took, as far as the store knows
	//		Reason string
	//		Undone bool        // the store was rolled back or restored
	//		Holds  vnode.Epoch // with Undone, or if it is not 0: the sink's messages of later epochs are void, or come again
	//		Remedy string      // with Undone: the steps for this kind of sink; empty if it names none
	//	}
	//	func (e *PositionError) Error() string
	PositionError = api.PositionError
)

// ParseMessagePosition reads what the String method of a [MessagePosition] returned.
func ParseMessagePosition(text string) (MessagePosition, error) {
	return merger.ParseMessagePosition(text)
}
