package bridge

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/inside"
)

// feeder makes the calls of an inlet that may block, so that its actor never does.
type feeder struct {
	inlet *inlet
	send  func(report)
	stop  context.CancelFunc
	done  chan struct{} // closed when run has returned
}

// report is a message from a feeder to its actor.
type report struct {
	from *feeder // a restarted actor finds the reports of its predecessor's feeder in the mailbox
	news feederNews
}

// feederNews is one of the types below.
type feederNews interface{ applyTo(*inletActor) }

type (
	// opened says that the inlet begins anew after the sealed number. The actor puts one batch into the
	// channel, and the next one after each [fed].
	opened struct {
		sealed  uint64
		batches chan<- []numbered
	}
	fed    uint64              // the instance has taken all numbers up to this one
	sealed uint64              // an epoch has them
	closed struct{ why error } // the producer has ended, or could not be opened
)

// reopenAfter is the pause before a feeder tries again what has failed.
const reopenAfter = time.Second

func startFeeder(in *inlet, send func(report)) *feeder {
	ctx, cancel := context.WithCancel(context.Background())
	f := &feeder{inlet: in, send: send, stop: cancel, done: make(chan struct{})}
	go f.run(ctx)
	return f
}

func (f *feeder) tell(news feederNews) { f.send(report{f, news}) }

// run feeds until ctx or the instance ends. If the producer is fenced, as after a partition in which
// another member had the name, it opens the name again as soon as that is free.
func (f *feeder) run(ctx context.Context) {
	defer close(f.done)
	for {
		producer, err := f.inlet.open(ctx)
		if err == nil {
			err = f.feed(ctx, producer)
			// This seals what was fed, and frees the name. It ends with the instance at the latest.
			// After an error, the next inlet demands the unsealed numbers again.
			_ = despiteUnread(context.WithoutCancel(ctx), producer.Close)
		}
		if ctx.Err() != nil {
			return
		}
		f.tell(closed{err})
		if f.inlet.instance.Err() != nil || backoff.Pause(ctx, reopenAfter) != nil {
			return
		}
	}
}

// feed passes batches to a producer until that or ctx ends, and returns the reason.
func (f *feeder) feed(ctx context.Context, producer inside.Resumable) error {
	position := producer.Sealed()
	batches := make(chan []numbered, 1)
	f.tell(opened{position / eventsPerNumber, batches})

	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	watching.Go(func() { end(f.watchSeals(ctx, producer, position)) })
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case batch := <-batches:
			push := func(ctx context.Context) error { return f.inlet.events.push(ctx, producer, batch) }
			if err := despiteUnread(ctx, push); err != nil {
				return err
			}
			f.tell(fed(batch[len(batch)-1].number()))
		}
	}
}

// despiteUnread repeats a call while epochs wait for a source that the journal needs. The status names that
// source, and the wait passes.
func despiteUnread(ctx context.Context, call func(context.Context) error) error {
	for {
		err := call(ctx)
		_, unread := errors.AsType[*sheaf.UnreadError](err)
		if !unread || backoff.Pause(ctx, reopenAfter) != nil {
			return err
		}
	}
}

// watchSeals reports each sealed position after one, until the producer or ctx ends.
func (f *feeder) watchSeals(ctx context.Context, producer inside.Resumable, position uint64) (err error) {
	for {
		if position, err = producer.AwaitSealed(ctx, position); err != nil {
			return err
		}
		f.tell(sealed(position / eventsPerNumber))
	}
}

// close ends the feeder. It waits for the last seal only for a while, since the store may be down.
func (f *feeder) close() {
	f.stop()
	select {
	case <-f.done:
	case <-time.After(answerTime):
	}
}
