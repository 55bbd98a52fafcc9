package ingest

import (
	"context"
	"io"
	"sync"

	"github.com/sheaf-go/sheaf/remote"
	"github.com/sheaf-go/sheaf/vnode"
)

// Events are the events of one app, as the ordinary code of this package handles them. [Adapt]
// makes them.
type Events struct {
	adapter
	itemSize    int64 // bytes of an event with its slot
	refers      bool  // events refer to further memory
	mutable     bool  // an update may change that memory
	timed       bool  // the app has TimeOf
	severalKeys bool  // the app has KeysOf
	hooked      bool  // the app has a hook for rejected events
	lettered    bool  // the app has an output for rejected events
	keeps       bool  // it has neither, so the store keeps them
}

// adapter has the operations that need the types of keys and events. Where one takes a single event,
// that is a *E, which points into a ring or a batch.
type adapter interface {
	// binder returns the Bind of a source that is an [connector.Binder]; nil for any other.
	binder(from Log) bindFunc
	// open calls the Open of a source, and returns its [api.Reader].
	open(ctx context.Context, from Log, at uint64) (io.Closer, error)
	// newest returns the newest time up to a limit, and whether there is a later one.
	newest(c chunk, limit vnode.Millis) (newest vnode.Millis, later bool)
	// firstHash returns the hash of an event's first key; false if it has none, or the app panics.
	firstHash(event any) (hash uint64, found bool)

	// callHook passes a rejected event to the app's hook.
	callHook(r rejectedEvent)
	// letter returns the message for the app's output of rejected events.
	letter(r rejectedEvent) []byte

	// frame returns the frame of a message to a peer; nil if the message is no batch.
	frame(message any, peer string, from framer) remote.Frame
	// decode reads a frame into an empty batch. It returns the events that the codec has refused,
	// unless their sender waits for an answer.
	decode(frame []byte, vnodes int, into *batch) ([]rejectedEvent, error)

	newBatch() *batch
	newKept() *keptBatch
	newRing() ring
	newDealt(vnodes, batchLen int, send func(vnode.ID) bool) dealtEvents
	newSender(name string, vnodes int, p admitter, lock *sync.Mutex, counts *eventCounts) unsentEvents
	newPusher(r *Resumable) pushedEvents
}

// Log is an [api.Source] of the app's events.
type Log interface{ Log() string }

// bindFunc is the method of an [connector.Binder].
type bindFunc func(ctx context.Context, name string, logs map[string]string) (_ Log, seal bool, _ error)

// bytesOf is [wire.BytesOf].
func (e *Events) bytesOf(n int) int64 { return int64(n) * e.itemSize }

// batchLen is the largest number of events in a batch.
func (e *Events) batchLen(capacity int) int {
	return int(min(maxBatch, max(minBatch, min(batchBytes, buffersRoom/int64(capacity))/e.bytesOf(1))))
}

// weightOf is how many bytes a batch of n events counts for while it is in flight. Batches of a slow
// source are small, and take more memory than their events. A bare barrier counts for nothing: there
// is one for each vnode, and it waits for no credit.
func (e *Events) weightOf(n int) int64 {
	if n == 0 {
		return 0
	}
	return batchRoom + e.bytesOf(n)
}
