package local

import "github.com/asynkron/protoactor-go/actor"

// growStack gives a new goroutine a stack of 16 KiB at once, the largest that the runtime keeps for reuse. Growing it step by step below
// the deep calls of the blob library and of the actor system took a fifth of the time of a small epoch.
//
//go:noinline
func growStack(at int) byte {
	var room [10 << 10]byte
	return room[at]
}

// roomy runs the turns of an actor as the default dispatcher does, in new goroutines.
type roomy struct{}

var _ actor.Dispatcher = roomy{}

// Throughput implements [actor.Dispatcher].
func (roomy) Throughput() int { return throughput }

// Schedule implements [actor.Dispatcher].
func (roomy) Schedule(serve func()) {
	go func() {
		growStack(0)
		serve()
	}()
}
