package actors

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/ingest"
	"github.com/sheaf-go/sheaf/internal/engine/instance"
	"github.com/sheaf-go/sheaf/internal/engine/state"
	"github.com/sheaf-go/sheaf/internal/record/repair"
	"github.com/sheaf-go/sheaf/vnode"
)

// Instance runs an app on a store: it owns the actors and goroutines of one process (see the table in doc.go).
type Instance[K vnode.Key, E, S any] struct{ running *instance.Instance }

// Attach reads a source from its sealed position on. The channel is closed when the end of the source
// is sealed. If the name stands for another log, the error is a [*protocol.LogError].
//
// Attach only offers the source to the cluster: the member that the assignment names reads it.
func (in *Instance[K, E, S]) Attach(ctx context.Context, name string, from Source[E]) (<-chan struct{}, error) {
	return in.running.Attach(ctx, name, from)
}

// AttachAll is Attach for several sources, by name, with one record. If it fails, it has attached none.
func (in *Instance[K, E, S]) AttachAll(
	ctx context.Context, sources map[string]Source[E],
) (map[string]<-chan struct{}, error) {
	return in.running.AttachAll(ctx, instance.Logs(sources))
}

// Producer opens a new generation of a plain producer's name. An older generation is fenced, on any
// instance. If an older producer runs on this instance, it first seals all events that it took, and
// takes no others meanwhile. If that fails, or ctx ends before it is done, the older producer takes
// events again. If ctx ends later, the older producer may be fenced all the same, and has lost
// nothing.
func (in *Instance[K, E, S]) Producer(ctx context.Context, name string) (*Producer[K, E], error) {
	p, err := in.running.Producer(ctx, name)
	if err != nil {
		return nil, err
	}
	return &Producer[K, E]{p, p.Sender().(ingest.Sender[E])}, nil
}

// Resumable opens a resumable producer at its sealed position.
func (in *Instance[K, E, S]) Resumable(ctx context.Context, name string) (*Resumable[E], error) {
	r, err := in.running.Resumable(ctx, name)
	if err != nil {
		return nil, err
	}
	return &Resumable[E]{r, r.Pusher().(ingest.Pusher[E])}, nil
}

// Get returns a copy of the live state of a key; false if it has none. The state includes all events
// that producers of this process have sent before. It may not be sealed yet: a crash can undo it.
func (in *Instance[K, E, S]) Get(ctx context.Context, k K) (s S, found bool, err error) {
	read := &state.Entry[K, S]{Key: k}
	found, err = in.running.Get(ctx, &read.Key, &read.State)
	return read.State, found, err
}

// GetSealed returns the state of a key at the newest sealed epoch of the store. After Flush it includes all events sent
// before. Each call searches for the newest record, and may read the key's vnode from the store.
func (in *Instance[K, E, S]) GetSealed(ctx context.Context, k K) (s S, found bool, epoch vnode.Epoch, err error) {
	read := &state.Entry[K, S]{Key: k}
	found, epoch, err = in.running.GetSealed(ctx, &read.Key, &read.State)
	return read.State, found, epoch, err
}

// Scan calls yield with a copy of the live state of every key, vnode by vnode, until yield returns
// false. It reads each vnode at one moment, but different vnodes at different moments;
// [Instance.ScanAt] reads one epoch.
func (in *Instance[K, E, S]) Scan(ctx context.Context, yield func(K, S) bool) error {
	return in.running.Scan(ctx, yield)
}

// ScanAt calls yield with the state of every key at a retained or pinned epoch, until yield returns false.
func (in *Instance[K, E, S]) ScanAt(ctx context.Context, e vnode.Epoch, yield func(K, S) bool) error {
	return in.running.ScanAt(ctx, e, yield)
}

// Close refuses new events, seals and emits all that were taken, and ends the instance. If ctx ends first, the unsealed
// events are left to be replayed, and the error says so. The instance then ends all the same, unless a function of the
// program does not return: the error names it, and the instance ends once it returns.
func (in *Instance[K, E, S]) Close(ctx context.Context) error {
	return in.running.Close(ctx)
}

// Abort ends the instance at once, as a crash would, but waits for its goroutines. It may be called twice.
func (in *Instance[K, E, S]) Abort(why error) {
	in.running.Abort(why)
}

// Flush returns when all events that were sent or read before it are sealed, and the wake-ups that
// follow the end of all sources.
func (in *Instance[K, E, S]) Flush(ctx context.Context) error {
	return in.running.Flush(ctx)
}

// TakeRejected returns a [*RejectedError] for each source and producer of this instance with rejected
// events, and a [*FencedError] for each producer that was fenced while it held events not known to be
// sealed. It returns each error once, and nil if there are none.
func (in *Instance[K, E, S]) TakeRejected() error {
	return in.running.TakeRejected()
}

// Repair has the coordinator repair a source or the time, and returns once that is durable.
func (in *Instance[K, E, S]) Repair(ctx context.Context, r repair.Repair) error {
	return in.running.Repair(ctx, r)
}

// Done is closed when the instance has ended.
func (in *Instance[K, E, S]) Done() <-chan struct{} {
	return in.running.Done()
}

// Err returns why the instance ended, and nil while it runs. After Close it is [ErrClosed].
func (in *Instance[K, E, S]) Err() error {
	return in.running.Err()
}

// Overview describes all members. It asks the others, and waits at most two seconds for them.
func (in *Instance[K, E, S]) Overview(ctx context.Context) api.Overview {
	return in.running.Overview(ctx)
}

// Pin seals all events sent before the call, and keeps the newest sealed epoch, which holds them, under a name.
func (in *Instance[K, E, S]) Pin(ctx context.Context, name string) (vnode.Epoch, error) {
	return in.running.Pin(ctx, name)
}

// Unpin drops a pin.
func (in *Instance[K, E, S]) Unpin(ctx context.Context, name string) error {
	return in.running.Unpin(ctx, name)
}

// Pins lists the pins of the store, by name. It searches for the newest record, since other writers may have made pins.
func (in *Instance[K, E, S]) Pins(ctx context.Context) ([]backend.Pin, error) {
	return in.running.Pins(ctx)
}

// Cuts returns the sealed positions of all sources in the newest known record, by name, including the
// sources that other instances read.
func (in *Instance[K, E, S]) Cuts() []backend.Cut {
	return in.running.Cuts()
}

// AwaitRecord returns the newest record that this instance knows, once a condition holds for it. If
// the instance has ended, it looks only once.
func (in *Instance[K, E, S]) AwaitRecord(
	ctx context.Context, holds func(*backend.Record) bool,
) (rec *backend.Record, err error) {
	return in.running.AwaitRecord(ctx, holds)
}

// SentAt calls yield with each event that was on its way between keys at a retained or pinned epoch.
func (in *Instance[K, E, S]) SentAt(ctx context.Context, e vnode.Epoch, yield func(event []byte) error) error {
	return in.running.SentAt(ctx, e, yield)
}

// EpochAt returns the newest kept epoch that is not later than t.
func (in *Instance[K, E, S]) EpochAt(ctx context.Context, t time.Time) (vnode.Epoch, error) {
	return in.running.EpochAt(ctx, t)
}

// Status describes the instance now.
func (in *Instance[K, E, S]) Status() Status {
	return in.running.Status()
}

// Timeline returns the steps that the instance took to recover, oldest first: at its start, and after
// each failure since.
func (in *Instance[K, E, S]) Timeline() []TimelineEntry {
	return in.running.Timeline()
}

// NoteProblem shows in the status that an operation beside the engine fails and is tried again. A nil
// error ends the problem.
func (in *Instance[K, E, S]) NoteProblem(kind api.ProblemKind, doing string, err error) {
	in.running.NoteProblem(kind, doing, err)
}
