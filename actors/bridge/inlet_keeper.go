package bridge

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// keeper keeps the source of an inlet open. It makes the calls that may block, so that the actor never
// does. It sends the actor no facts, but only wakes it, again and again. So a mailbox may lose these
// messages.
type keeper struct {
	inlet *inlet
	wake  func()
	stop  context.CancelFunc
	done  chan struct{} // closed when run has returned

	state atomic.Pointer[opening] // nil at the start
}

// reopenAfter is the pause before a keeper tries again what has failed.
const reopenAfter = time.Second

func startKeeper(in *inlet, wake func()) *keeper {
	ctx, cancel := context.WithCancel(context.Background())
	k := &keeper{inlet: in, wake: wake, stop: cancel, done: make(chan struct{})}
	go k.run(ctx)
	return k
}

// run works until ctx or the instance ends. If the source is fenced, as after a partition in which
// another member had the name, it opens the name again as soon as that is free.
func (k *keeper) run(ctx context.Context) {
	defer close(k.done)
	for {
		opened, err := k.inlet.open(ctx)
		if err == nil {
			k.state.Store(opened)
			if err = opened.source.Watch(ctx, k.wake); err != nil {
				closeSource(context.WithoutCancel(ctx), opened)
			}
		}
		if cut, _ := k.inlet.cut(); cut.Ended || err == nil {
			err = k.stayEnded(ctx, cut)
		}
		if ctx.Err() != nil {
			return
		}
		if err == nil {
			continue
		}
		k.state.Store(&opening{failure: err})
		k.wake()
		if k.inlet.instance.Err() != nil || backoff.Pause(ctx, reopenAfter) != nil {
			return
		}
	}
}

// stayEnded returns nil once an operator has taken the end of the inlet back, or else why the instance
// or ctx has ended. An inlet that is forgotten meanwhile stays ended, or its messages would count again.
func (k *keeper) stayEnded(ctx context.Context, end backend.Cut) error {
	k.state.Store(&opening{last: layout.MessagesUpTo(end.At)})
	for {
		k.wake()
		if err := cmp.Or(backoff.Pause(ctx, reopenAfter), k.inlet.instance.Err()); err != nil {
			return err
		}
		if cut, known := k.inlet.cut(); known && !cut.Ended {
			return nil
		}
	}
}

// closeSource seals what the log has, and frees the name. It ends with the instance at the latest.
// After an error, the next inlet demands the unsealed numbers again.
func closeSource(ctx context.Context, opened *opening) {
	for {
		// Epochs may wait for a source that the journal needs. The status names it, and the wait passes.
		_, unread := errors.AsType[*sheaf.UnreadError](opened.source.Close(ctx))
		if !unread || backoff.Pause(ctx, reopenAfter) != nil {
			return
		}
	}
}

// close ends the keeper. It waits for the last seal only for a while, since the store may be down.
func (k *keeper) close() {
	k.stop()
	select {
	case <-k.done:
	case <-time.After(answerTime):
	}
}
