package local

import (
	"context"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/idleclock"
)

// News wakes the goroutines that wait for a change. The lock that guards the change guards news too.
type News struct {
	next chan struct{} // closed at the next change; nil while no goroutine waits
}

// Tell wakes all goroutines that wait.
func (n *News) Tell() {
	if n.next != nil {
		close(n.next)
		n.next = nil
	}
}

// wait returns a channel that is closed at the next change.
func (n *News) wait() <-chan struct{} {
	if n.next == nil {
		n.next = make(chan struct{})
	}
	return n.next
}

// Await waits for a change, at most for the given time, and releases the lock meanwhile.
func (n *News) Await(ctx context.Context, lock sync.Locker, most time.Duration) error {
	next := n.wait()
	lock.Unlock()
	defer lock.Lock()
	timer := time.NewTimer(most)
	defer timer.Stop()
	select {
	case <-next:
	case <-timer.C:
		idleclock.Of(ctx).WaitOr(ctx, next)
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// Signal leaves a token in a channel, unless that is full.
func Signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Inbox is a queue of messages to one goroutine. Putting never blocks. The queue has no bound of its own: the owner's credit
// bounds the messages, which answer its batches.
type Inbox[T any] struct {
	mu    sync.Mutex // guards queue
	queue []T
	wake  chan struct{} // holds a token while the owner has something to do
}

// NewInbox returns an empty inbox.
func NewInbox[T any]() *Inbox[T] { return &Inbox[T]{wake: make(chan struct{}, 1)} }

// Put adds a message and wakes the owner.
func (b *Inbox[T]) Put(m T) {
	b.mu.Lock()
	b.queue = append(b.queue, m)
	b.mu.Unlock()
	b.Poke()
}

// Poke wakes the owner.
func (b *Inbox[T]) Poke() { Signal(b.wake) }

// Woken returns the channel on which the owner waits.
func (b *Inbox[T]) Woken() <-chan struct{} { return b.wake }

// Take returns all waiting messages. It reuses the space of used, which is the result of the call before.
func (b *Inbox[T]) Take(used []T) []T {
	clear(used)
	b.mu.Lock()
	defer b.mu.Unlock()
	out := b.queue
	b.queue = used[:0]
	return out
}

// FreeList keeps pointers for reuse. It returns the newest first, which is the likeliest to be in a processor's cache.
type FreeList[T any] struct {
	most int // largest number of values kept

	mu   sync.Mutex // guards kept
	kept []T
}

// NewFreeList returns a list that keeps a number of values at most.
func NewFreeList[T any](most int) *FreeList[T] { return &FreeList[T]{most: most} }

// Put keeps a value, or drops it if the list is full.
func (f *FreeList[T]) Put(x T) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.kept) < f.most {
		f.kept = append(f.kept, x)
	}
}

// Take returns nil if the list is empty.
func (f *FreeList[T]) Take() (none T) {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := len(f.kept) - 1
	if n < 0 {
		return none
	}
	x := f.kept[n]
	f.kept[n], f.kept = none, f.kept[:n]
	return x
}

// Clear drops all values.
func (f *FreeList[T]) Clear() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.kept = nil
}
