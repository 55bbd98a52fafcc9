package bridge

import (
	"context"
	"time"

	"github.com/asynkron/protoactor-go/actor"
)

// spawnLoop runs a function in a goroutine for as long as a new child of the actor lives.
//
// Protoactor goes on delivering the mailbox of an actor that stops, until its children have ended. So
// the child runs on the goroutine that sends to it: it has ended before the parent takes another message,
// and nothing that the loop has sent follows Stopping.
func spawnLoop(c actor.Context, run func(context.Context)) *actor.PID {
	const throughput = 300 // protoactor's default
	inline := actor.WithDispatcher(actor.NewSynchronizedDispatcher(throughput))
	return c.Spawn(actor.PropsFromProducer(func() actor.Actor { return &loop{run: run} }, inline))
}

// loop is an actor with a goroutine that ends before the actor has stopped.
type loop struct {
	run    func(context.Context)
	cancel context.CancelFunc
	done   chan struct{} // closed when run has returned
}

// Receive starts and ends the goroutine.
func (l *loop) Receive(c actor.Context) {
	switch c.Message().(type) {
	case *actor.Started:
		ctx, cancel := context.WithCancel(context.Background())
		l.cancel = cancel
		l.done = make(chan struct{})
		go func() {
			defer close(l.done)
			l.run(ctx)
		}()
	case *actor.Stopping, *actor.Restarting:
		if l.cancel == nil { // a Stop may overtake Started
			return
		}
		l.cancel()

		// This may be the parent's goroutine, for whose full mailbox the loop waits.
		select {
		case <-l.done:
		case <-time.After(time.Second):
		}
	}
}

// hand sends a message to the parent of a loop, and waits until that has handled it.
func (r *receiver) hand(ctx context.Context, message any) {
	if ctx.Err() != nil { // a parent that has restarted must get nothing from its earlier life
		return
	}
	r.system.Root.Send(r.pid, message)

	// This fails only if the parent ends, and the loop with it.
	_, _ = r.await(ctx, &actor.Touch{}, "a message", repeated)
}
