package lead

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/backoff"
	"github.com/sheaf-go/sheaf/internal/local"
	"github.com/sheaf-go/sheaf/internal/state"
	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/vnode"
)

// The messages of an output lie in the segments of their epochs, and so do the partials of results. While an instance coordinates, it takes
// them from there, epoch by epoch, and passes them to the output's sink. So a sink that is slow or fails delays neither the epochs nor the
// other sinks: the records and segments that it needs stay in the store, until protocol.CoordinatorLimits.Backlog records wait for it.

// Most messages, and about the most bytes of messages, that a sink gets at once.
const (
	maxMessages     = 4096
	maxMessageBytes = 1 << 20
)

// outlet passes the messages of one output to its sink, during one leadership.
type outlet struct {
	merger.Outlet
	process *local.Process
	newest  *local.Newest
	epochs  *state.Epochs
	merge   func(merger.Request) // asks the merger
	took    func(backend.Output) // tells the coordinator how far the sink is
	found   vnode.Epoch          // newest epoch that was sealed before this start
	term    uint64               // the term that this leadership begins

	at      backend.Output  // how far the sink is
	before  *backend.Record // record at.Seq, or a later one that seals nothing new
	offered vnode.Epoch     // no leadership has offered the sink a message of a later epoch

	told     atomic.Pointer[backend.Output] // newest at that was passed to took; nil before the first
	messages atomic.Uint64                  // number of messages that the sink took
	failure  atomic.Pointer[failure]        // nil unless the last try failed
	calls    atomic.Bool                    // the sink has not returned
}

// failure says since when each try has failed.
type failure struct {
	since time.Time
	last  error
	stuck bool // no try can succeed until somebody decides
}

// run passes messages on until ctx ends.
func (o *outlet) run(ctx context.Context) {
	self, doing := o.process.Self(), passingTo(o.Name)
	inTerm := func() bool { rec := o.newest.Load().Rec; return rec.Coordinator == self && rec.Term >= o.term }
	if o.process.Await(ctx, inTerm) != nil {
		return
	}
	retry := backoff.ForIO()
	fine := func() {
		o.failure.Store(nil)
		o.process.Problems().Fine(doing)
		retry.Reset()
	}
	defer o.process.Problems().Forget(doing)
	for {
		err := o.pass(ctx, fine)
		if ctx.Err() != nil {
			return
		}
		_, lost := errors.AsType[*backend.MissingError](err)
		_, elsewhere := errors.AsType[*api.PositionError](err)
		if lost {
			err = fmt.Errorf("%w: to go on without the messages that it held, use sheaf drop-output --name %q", err, o.Name)
		}
		f := &failure{since: time.Now(), last: err, stuck: lost || elsewhere || errors.Is(err, errNoSink) || errors.Is(err, errUnlisted)}
		if before := o.failure.Load(); before != nil {
			f.since = before.since
		}
		o.failure.Store(f)
		o.process.Problems().Failed(doing, err)
		o.process.TellNews()
		_ = retry.Wait(ctx)
	}
}

func passingTo(output string) string {
	return fmt.Sprintf("pass messages to the sink of output %q", output)
}

// Problems of an output without a sink, once there are messages. The store keeps these, and everything else since.
var (
	errNoSink   = errors.New("this instance coordinates, and the app has no sink for the output here")
	errUnlisted = errors.New("the app no longer lists this output: list it again until its sink has everything, or drop it with sheaf drop-output")
)

// pass passes messages on until an error occurs. It calls fine whenever the sink has taken some.
func (o *outlet) pass(ctx context.Context, fine func()) error {
	if err := o.resume(ctx); err != nil {
		return err
	}
	for {
		seq := o.before.Seq + 1
		if o.newest.Load().Rec.Seq < seq {
			fine() // nothing is left that the sink could refuse
		}
		if err := o.process.Await(ctx, func() bool { return o.newest.Load().Rec.Seq >= seq }); err != nil {
			return err
		}
		rec, err := o.epochs.Record(ctx, seq)
		if err != nil {
			return err
		}
		if rec.Term > o.term {
			<-ctx.Done() // this leadership is ending, and the next one must know what the sink can have
			return context.Cause(ctx)
		}
		if rec.Epoch > o.before.Epoch {
			o.offered = max(o.offered, rec.Epoch)
			if err := o.passEpoch(ctx, rec); err != nil {
				return err
			}
			o.passed(rec)
			fine()
		}
		o.before = rec
	}
}

// passed notes that the sink has everything of the epoch that rec seals.
func (o *outlet) passed(rec *backend.Record) {
	if o.at.Epoch, o.at.Seq = rec.Epoch, rec.Seq; o.at.Last.Epoch > rec.Epoch {
		return // the sink has taken later epochs before this leadership, and no record may say so yet
	}
	if rec.Epoch <= o.found {
		o.process.Timeline().Note(o.process.Began(), api.StepEmit, "output %s: epoch %d, which was sealed before this start", o.Name, rec.Epoch)
	}
	at := o.at
	o.told.Store(&at)
	o.took(at)
	o.process.TellNews()
}

// passEpoch passes the messages of the epoch that rec seals, except those that the sink has.
func (o *outlet) passEpoch(ctx context.Context, rec *backend.Record) error {
	if rec.Epoch < o.at.Last.Epoch {
		return nil
	}
	out := batch{outlet: o, rec: rec}
	if o.Merge != nil {
		result, err := o.result(ctx, rec)
		if err != nil {
			return err
		}
		if err := out.add(ctx, result); err != nil {
			return err
		}
		return out.emit(ctx)
	}
	err := o.epochs.SegmentsOf(rec).Messages(ctx, o.before, func(output string, message []byte) error {
		if output != o.Name {
			return nil
		}
		return out.add(ctx, message)
	})
	if err != nil {
		return err
	}
	return out.emit(ctx)
}

// result returns the encoded result of the epoch that rec seals. If the merger lacks partials, they are read from the segments.
func (o *outlet) result(ctx context.Context, rec *backend.Record) ([]byte, error) {
	r := merger.Request{Epoch: protocol.SealedOf(rec), Merge: o.Merge}
	result, err := o.ask(ctx, r)
	if !errors.Is(err, merger.ErrMissing) {
		return result, err
	}
	if r.Fetched, err = o.epochs.SegmentsOf(rec).Partials(ctx); err != nil {
		return nil, fmt.Errorf("read the partials of epoch %d: %w", rec.Epoch, err)
	}
	return o.ask(ctx, r)
}

// ask asks the merger, which runs as long as ctx.
func (o *outlet) ask(ctx context.Context, r merger.Request) ([]byte, error) {
	type reply struct {
		result []byte
		err    error
	}
	replies := make(chan reply, 1)
	r.Reply = func(result []byte, err error) { replies <- reply{result, err} }
	o.merge(r)
	select {
	case x := <-replies:
		return x.result, x.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// batch collects messages of one epoch for the next call of a sink.
type batch struct {
	*outlet
	rec  *backend.Record
	all  []merger.EncodedMessage
	size int    // bytes in all
	n    uint64 // number of messages of the epoch so far
}

// add adds the next message, unless the sink has it, and calls the sink if there are many.
func (b *batch) add(ctx context.Context, message []byte) error {
	b.n++
	at := vnode.MessageIndex{Epoch: b.rec.Epoch, N: b.n}
	if at.Compare(b.at.Last) <= 0 {
		return nil
	}
	b.all = append(b.all, merger.EncodedMessage{At: at, Bytes: message})
	if b.size += len(message); len(b.all) < maxMessages && b.size < maxMessageBytes {
		return nil
	}
	return b.emit(ctx)
}

// emit calls the sink.
func (b *batch) emit(ctx context.Context) error {
	if len(b.all) == 0 {
		return nil
	}
	b.calls.Store(true)
	end := b.process.Problems().Slow(passingTo(b.Name), errSinkSilent)
	err := b.Emit(ctx, merger.Encoded{Store: b.newest.Load().Rec.Identity.Store, After: b.outlet.at.Last, Messages: b.all, Cuts: protocol.CutsOf(b.rec)})
	end()
	b.calls.Store(false)
	if err != nil {
		return err
	}
	b.outlet.at.Last = b.all[len(b.all)-1].At
	b.messages.Add(uint64(len(b.all)))
	b.all, b.size = b.all[:0], 0
	return nil
}

var errSinkSilent = errors.New("the sink has not returned yet")
