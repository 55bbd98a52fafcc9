package merger

import (
	"context"
	"fmt"
)

// Sink takes the messages of an output, in the order of their positions, each only after its epoch is sealed (I6). After an error, or a
// crash, it gets the same messages again, with the same positions.
//
// A sink gets each message exactly once if it is also a [Resumer]: it then stores the last position together with the messages, and
// refuses messages if After is not the position that it has stored.
//
// Emit must return soon after ctx ends: the instance is closing, another one coordinates now, or an operator has changed
// which messages are next. Until Emit returns, this instance
// begins no term and does not end: Close waits as long as its own context allows, and then returns an error that names the output.
// So a sink must not close the instance.
type Sink[M any] interface {
	Emit(ctx context.Context, m Messages[M]) error
}

// SinkFunc makes a function a [Sink].
type SinkFunc[M any] func(ctx context.Context, m Messages[M]) error

// Emit calls f.
func (f SinkFunc[M]) Emit(ctx context.Context, m Messages[M]) error { return f(ctx, m) }

// Resumer is a [Sink] that stores how far it is.
type Resumer interface {
	// Resume returns the position of the last message that the sink holds of an output; zero if it holds none.
	Resume(ctx context.Context, output string) (MessagePosition, error)
}

// guarded turns a panic of the program into an error.
func guarded(what string, call func() error) (err error) {
	defer func() {
		if x := recover(); x != nil {
			err = fmt.Errorf("%s panicked: %v", what, x)
		}
	}()
	return call()
}
