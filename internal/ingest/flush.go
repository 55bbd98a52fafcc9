package ingest

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/sheaf-go/sheaf/internal/local"
	"github.com/sheaf-go/sheaf/internal/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

// Flush returns once all events that were read or pushed before are sealed.
func (ss *Sources[K, E]) Flush(ctx context.Context) error {
	for _, s := range ss.all() {
		var err error
		if s.pushed != nil {
			err = s.pushed.flushed(ctx)
		} else {
			err = ss.sealCut(ctx, s.name, s.read.Load())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// DrainPushed makes the resumable producers take no more events, and returns once theirs are sealed.
func (ss *Sources[K, E]) DrainPushed(ctx context.Context) error {
	for _, s := range ss.all() {
		if s.pushed == nil {
			continue
		}
		s.pushed.shut()
		if err := s.pushed.flushed(ctx); err != nil {
			return err
		}
	}
	return nil
}

// sealCut returns when a source is sealed up to a position, and the vnodes have reported which of these events they rejected.
// The position has been read, or will be soon. sealCut demands an epoch, and another one whenever an epoch was sealed with a
// lower cut.
func (ss *Sources[K, E]) sealCut(ctx context.Context, name string, at uint64) error {
	var asked *vnode.View
	for {
		view := ss.newest.Load().View
		switch {
		case view.Cuts[name] >= at:
			ss.awaitReplies(ctx, name, at)
			return nil
		case asked == nil || view.Epoch > asked.Epoch:
			asked = view
			ss.coordinator.Tell(wire.Hurry{})
		default: // if the vnodes rejected all events, no vnode has asked for an epoch
			ss.coordinator.Tell(wire.Want{})
		}
		wait, cancel := context.WithTimeout(ctx, local.RepeatAfter)
		err := ss.process.Await(wait, func() bool { return ss.newest.Load().View.Epoch > view.Epoch })
		cancel()
		if err != nil && (ctx.Err() != nil || ss.process.Err() != nil) {
			return fmt.Errorf("%s is sealed up to %d and not to %d yet: %w", name, view.Cuts[name], at, cmp.Or(context.Cause(ctx), err))
		}
	}
}

// awaitedFlush is a flush that waits until every vnode has replied for a source's events up to a position.
type awaitedFlush struct {
	to   uint64
	tell func()
}

// awaitReplies waits until every vnode has replied for a source's events up to a sealed position. A vnode of another member
// reports rejected events before it replies, but the record that seals them takes another way and may arrive first. The wait
// is short, since a member may be away: a later flush then returns the rejected events.
func (ss *Sources[K, E]) awaitReplies(ctx context.Context, name string, to uint64) {
	ss.mu.Lock()
	s := ss.byName[name]
	ss.mu.Unlock()
	if s == nil || to == 0 || !ss.peers.Clustered() {
		return
	}
	ctx, tell := context.WithTimeout(ctx, local.ReplyTime)
	defer tell()
	s.inbox.Put(toSource{flush: &awaitedFlush{to, tell}})
	select {
	case <-ctx.Done():
	case <-ss.process.Context().Done():
	}
}

// tellFlushes ends the wait of each flush that has all its replies.
func (s *source[K, E]) tellFlushes() {
	s.flushes = slices.DeleteFunc(s.flushes, func(f *awaitedFlush) bool {
		if !s.rules.Replied(f.to) {
			return false
		}
		f.tell()
		return true
	})
}
