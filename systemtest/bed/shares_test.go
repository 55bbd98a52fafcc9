//go:build slow

package bed_test

import (
	"bytes"
	"context"
	"math/rand/v2"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/remote"
)

// withDrawnRoom gives the records of every third schedule about as much room as the bed's epochs need.
// So a record carries the segments of some members, while those of others are objects with tails.
func (p *process) withDrawnRoom(ctx context.Context) context.Context {
	if p.c.seed%3 != 1 {
		return ctx
	}
	return storehook.WithRoom(ctx, oneOf(newDice(p.c.seed, 0), 1<<10, 2<<10, 4<<10, 8<<10))
}

// tailSpoiler changes a byte in every third tail that a member receives. Its readers must then use the
// store, and report no damage.
type tailSpoiler struct {
	remote.Handler
	p *process
}

func (p *process) spoilingTails(h remote.Handler) remote.Handler { return tailSpoiler{h, p} }

// Receive implements [remote.Handler].
func (s tailSpoiler) Receive(from remote.Hello, frame []byte, done func()) error {
	if tail := tailIn(frame); len(tail) > 0 {
		s.p.c.count("tails", 1)
		if rand.IntN(3) == 0 {
			s.p.c.count("spoiled tails", 1)
			frame = bytes.Clone(frame)
			frame[len(frame)-1-rand.IntN(len(tail))] ^= 0x10
		}
	}
	return s.Handler.Receive(from, frame, done)
}

// tailIn returns the data of a [wire.Tail], with which its frame ends; nil for any other frame.
func tailIn(frame []byte) []byte {
	const controlKind = 6
	var control struct {
		Tail wire.Tail `cbor:"35,keyasint"`
	}
	if len(frame) == 0 || frame[0] != controlKind || cbor.Unmarshal(frame[1:], &control) != nil {
		return nil
	}
	return control.Tail.Data
}
