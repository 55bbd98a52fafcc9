package lead

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/record/damage"
	"github.com/sheaf-go/sheaf/internal/record/parcel"
	"github.com/sheaf-go/sheaf/vnode"
)

// The messages of an output lie in the segments of their epochs, and so do the partials of results. While an instance coordinates, it takes
// them from there, and passes them to the output's sink. So a sink that is slow or fails delays neither the epochs nor the
// other sinks. If it lags, a parker copies its messages into parcels, and the outlet takes them from there.

// outlet passes the messages of one output to its sink, during one leadership.
type outlet struct {
	sealedMessages
	process *local.Process
	took    func(backend.Output) // tells the coordinator how far the sink is
	keeps   func(parcel.Keeping) // tells it what the reader of a feed may want again
	history bool                 // a feed keeps that
	search  func()               // looks for the record of an operator's command, which an idle coordinator would not find
	found   vnode.Epoch          // newest epoch that was sealed before this start
	term    uint64               // the term that this leadership begins

	at      backend.Output     // how far the sink is; zero before the first look
	whole   vnode.MessageIndex // at.Last when the sink came to at.Epoch
	cursor  *parcel.Cursor     // stands at at.Epoch between two calls
	most    int                // most epochs with messages in the next call
	room    int                // most messages in it
	lag     lag
	offered vnode.Epoch    // no leadership has offered the sink a message of a later epoch
	reader  parcel.Keeping // of a feed: what its bookmark last said
	warned  bool           // the log says that the feed lacks what its reader may want again

	told     atomic.Pointer[backend.Output] // newest at that was passed to took; nil before the first
	keeping  atomic.Bool                    // the reader of a feed may want messages again, so they must be parked
	messages atomic.Uint64                  // number of messages that the sink took
	failure  atomic.Pointer[failure]        // nil unless the last try failed
	call     atomic.Pointer[call]           // nil unless the sink has not returned
}

// failure says since when each try has failed.
type failure struct {
	since time.Time
	last  error
	stuck bool // no try can succeed until somebody decides
}

// awaitTerm waits until a record has begun the term of this leadership.
func (o *outlet) awaitTerm(ctx context.Context) error {
	return o.process.Await(ctx, func() bool {
		rec := o.newest.Load().Rec
		return rec.Coordinator == o.process.Self() && rec.Term >= o.term
	})
}

// run passes messages on until ctx ends.
func (o *outlet) run(ctx context.Context) {
	if o.awaitTerm(ctx) != nil {
		return
	}

	doing := passingTo(o.Name)
	retry := backoff.ForIO()
	fine := func() {
		o.failure.Store(nil)
		o.process.Problems().Fine(doing)
		retry.Reset()
	}
	defer o.process.Problems().Forget(doing)
	defer o.process.Problems().Forget(keepingUp(o.Name))

	o.cursor = o.newCursor()
	o.most = 1
	o.room = maxMessages
	if o.EmitBatch != nil {
		o.most = firstBatch
	}

	for {
		err := o.pass(ctx, fine)
		if ctx.Err() != nil {
			return
		}
		if errors.Is(err, errMoved) {
			continue
		}

		_, elsewhere := errors.AsType[*api.PositionError](err)
		err = o.advise(err)
		stuck := damage.Is(err) || elsewhere || errors.Is(err, errNoSink) || errors.Is(err, errUnlisted)
		failed := &failure{since: time.Now(), last: err, stuck: stuck}
		if before := o.failure.Load(); before != nil {
			failed.since = before.since
		}

		o.lag.remember(time.Now(), o.at.Epoch, o.newest.Load().Rec.Epoch)
		o.lag.outage = o.lag.outage || time.Since(failed.since) > tooLate/2

		o.failure.Store(failed)
		if failed.stuck {
			o.search()
		}
		o.process.Problems().Failed(api.ProblemSink, doing, err)
		o.process.TellNews()
		_ = retry.Wait(ctx)
	}
}

func passingTo(output string) string {
	return fmt.Sprintf("pass messages to the sink of output %q", output)
}

// Problems of an output without a sink, once there are messages. The store keeps these.
var (
	errNoSink   = errors.New("this instance coordinates, and the app has no sink for the output here")
	errUnlisted = errors.New("the app no longer lists this output: " +
		"list it again until its sink has everything, or drop it with sheaf drop-output")
)

// errMoved says that a newer record names other messages as the next ones, or another place for them. It is no failure.
var errMoved = errors.New("the output has changed")

// pass passes messages on until an error occurs. It calls fine whenever the sink has taken some.
func (o *outlet) pass(ctx context.Context, fine func()) error {
	if err := o.resume(ctx); err != nil {
		return err
	}
	o.cursor.Resume(o.at)

	for {
		newest := o.newest.Load().Rec
		had := o.at.Epoch

		var err error
		switch out := parcel.OutputOf(newest, o.Name); {
		case newest.Term > o.term || ctx.Err() != nil:
			<-ctx.Done() // this leadership is ending, and the next one must know what the sink can have
			return context.Cause(ctx)
		case out == nil || o.overruled(out):
			return errMoved
		case had == newest.Epoch:
			fine() // nothing is left that the sink could refuse
			o.watchLag()
			o.cursor.Pass(newest)
			err = o.process.Await(ctx, func() bool { return o.newest.Load().Rec.Seq > newest.Seq })
		case out.Feeds():
			err = o.release(ctx, newest)
		default:
			o.lag.remember(time.Now(), had, newest.Epoch)
			err = o.passBatch(ctx, newest)
			if err == nil {
				o.watchLag()
			}
		}

		if err != nil {
			return o.unlessMoved(newest, err)
		}
		if o.at.Epoch > had {
			fine()
		}
	}
}

// unlessMoved returns err, or errMoved if err misses an object that may have been collected since the record by.
func (o *outlet) unlessMoved(by *backend.Record, err error) error {
	if _, ofSink := errors.AsType[*sinkError](err); ofSink {
		return err
	}
	if !damage.Is(err) && !errors.Is(err, backend.ErrCollected) {
		return err
	}

	newest := o.newest.Load().Rec
	if now := parcel.OutputOf(newest, o.Name); now == nil || *now != *parcel.OutputOf(by, o.Name) {
		unread, known := errors.AsType[*parcel.UnreadError](err)
		if !known || !slices.Contains(newest.Parcels, unread.Parcel) {
			return errMoved
		}
	}
	return err
}

// passed records that the sink has everything up to an epoch.
func (o *outlet) passed(epoch vnode.Epoch) {
	had := o.at.Epoch
	o.at.Epoch = epoch
	o.whole = o.at.Last
	if o.at.Last.Epoch > epoch {
		return // the sink has taken later epochs before this leadership, and no record may say so yet
	}

	if had < o.found {
		o.process.Timeline().Note(o.process.Began(), api.StepEmit,
			"output %s: epoch %d, which was sealed before this start", o.Name, min(epoch, o.found))
	}

	at := o.at
	o.told.Store(&at)
	o.took(at)
	o.process.TellNews()
}

// progress returns the output of a record with what its sink took since, and whether the sink lacks an epoch of that record. Any goroutine
// may call it.
func (o *outlet) progress(rec *backend.Record) (at backend.Output, lags bool) {
	out := parcel.OutputOf(rec, o.Name)
	if out == nil {
		return at, false
	}

	at = *out
	if o.told.Load() != nil {
		at = parcel.Taken(at, *o.told.Load())
	}
	return at, at.Epoch < rec.Epoch
}
