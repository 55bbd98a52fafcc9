package bridge

import (
	"context"
	"sync"

	"github.com/asynkron/protoactor-go/actor"
)

// spawnLoop runs a function in a goroutine for as long as a new child of the actor lives.
func spawnLoop(c actor.Context, run func(context.Context)) *actor.PID {
	return c.Spawn(actor.PropsFromProducer(func() actor.Actor { return &loop{run: run} }))
}

// loop is an actor with a goroutine that ends before the actor has stopped.
type loop struct {
	run     func(context.Context)
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// Receive starts and ends the goroutine.
func (l *loop) Receive(c actor.Context) {
	switch c.Message().(type) {
	case *actor.Started:
		ctx, cancel := context.WithCancel(context.Background())
		l.cancel = cancel
		l.running.Go(func() { l.run(ctx) })
	case *actor.Stopping, *actor.Restarting:
		if l.cancel != nil { // a Stop may overtake Started
			l.cancel()
		}
		l.running.Wait()
	}
}

// hand sends a message to the parent of a loop, and waits until that has handled it.
func (r *receiver) hand(ctx context.Context, message any) {
	r.system.Root.Send(r.pid, message)
	// This fails only if the parent ends, and the loop with it.
	_, _ = r.await(ctx, &actor.Touch{}, "a message", unlimited)
}
