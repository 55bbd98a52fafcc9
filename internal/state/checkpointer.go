package state

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/backoff"
	"github.com/sheaf-go/sheaf/internal/cluster"
	"github.com/sheaf-go/sheaf/internal/local"
	"github.com/sheaf-go/sheaf/internal/wire"
	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/vnode"
)

// If there are no sources to send barriers, the checkpointer opens the attempt at maxOpening vnodes at a time, so that the
// others go on applying events. Under load an attempt waits behind the events of its vnode. So one more in openShare of all
// vnodes get it every openEvery, however few have captured.
const (
	maxOpening = 4
	openShare  = 64
	openEvery  = 4 * time.Millisecond
)

// checkpointer packs the captures of all local vnodes of an attempt into one segment and stores it. Then it notifies the
// coordinator and the merger. If there are no sources, it also sends the attempt to the vnodes, a few at a time.
type checkpointer struct {
	store       backend.Objects
	near        bool // see [backend.SegmentMeta]
	identity    backend.Identity
	process     *local.Process
	newest      *local.Newest
	system      *local.System
	coordinator *cluster.Link
	watch       *local.Stopwatch

	attempt  vnode.Attempt // highest attempt seen; lower ones are over
	captures map[vnode.ID]vnode.Capture
	opening  *vnode.OpenAttempt
	untold   []vnode.ID         // vnodes that have not received opening yet
	timer    *time.Timer        // for the next openMore; nil before the first one
	said     *protocol.Captured // newest report, repeated until its epoch is sealed or a higher attempt begins
	saidAt   time.Time
	taken    int   // number of captures at the last sign of progress
	work     *work // the segment of attempt; nil while captures are missing
	packers  *local.FreeList[backend.Packer]
}

// NewCheckpointer returns the actor that makes the segments of an instance.
func NewCheckpointer(here local.Parts, coordinator *cluster.Link, store Store) actor.Actor {
	return &checkpointer{
		store: store.Objects, near: store.Near, identity: store.Identity, packers: local.NewFreeList[backend.Packer](1),
		process: here.Process, newest: here.Newest, system: here.System, watch: here.Watch, coordinator: coordinator,
	}
}

// work is a segment that is being made.
type work struct {
	attempt  vnode.Attempt
	captures map[vnode.ID]vnode.Capture
	ctx      context.Context // ends with the attempt
	cancel   context.CancelFunc
	goes     atomic.Bool // the segment is being made, and no try has failed
}

// Messages to the checkpointer, besides *vnode.OpenAttempt and vnode.Capture.
type (
	packedUp struct{ captured *protocol.Captured }
	// Remind makes the checkpointer repeat what the coordinator may not have got.
	Remind   struct{}
	openMore struct{ attempt vnode.Attempt }
)

func (c *checkpointer) Receive(ctx actor.Context) {
	switch m := ctx.Message().(type) {
	case *vnode.OpenAttempt:
		c.begin(ctx, m)
	case vnode.Capture:
		c.take(ctx, m)
	case packedUp:
		if m.captured.Attempt == c.attempt {
			c.said, c.saidAt = m.captured, time.Now()
		}
	case Remind:
		c.remind()
	case openMore:
		if m.attempt == c.attempt {
			c.openMore(ctx)
		}
	case *actor.Stopping:
		if c.timer != nil {
			c.timer.Stop()
		}
		c.drop()
	}
}

// begin opens an attempt if there are no sources: the vnodes then capture when they receive the attempt, not at barriers. The
// message may be repeated.
func (c *checkpointer) begin(ctx actor.Context, m *vnode.OpenAttempt) {
	owned, inForce := c.newest.OwnedUnder(m.Attempt.Version)
	if m.Attempt.Compare(c.attempt) <= 0 || !inForce {
		return
	}
	c.rise(m.Attempt)
	c.opening, c.untold = m, owned
	for range maxOpening {
		c.open(ctx)
	}
	c.openLater(ctx)
}

func (c *checkpointer) openMore(ctx actor.Context) {
	for range 1 + c.process.Capacity()/openShare {
		c.open(ctx)
	}
	c.openLater(ctx)
}

// openLater arranges that more vnodes get the attempt soon.
func (c *checkpointer) openLater(ctx actor.Context) {
	if len(c.untold) == 0 {
		return
	}
	root, self, next := ctx.ActorSystem().Root, ctx.Self(), openMore{c.attempt}
	c.timer = time.AfterFunc(openEvery, func() { root.Send(self, next) })
}

// remind repeats the report of the newest segment, since the first one may have been lost. While captures arrive or the
// segment is being made, it sends the coordinator a sign of progress.
func (c *checkpointer) remind() {
	if n := len(c.captures); n > c.taken || c.work != nil && c.work.goes.Load() {
		c.taken = n
		c.coordinator.Tell(wire.Working{Attempt: c.attempt})
	}
	if c.said == nil || c.said.Attempt != c.attempt || vnode.Epoch(c.attempt.Number) <= c.newest.SealedEpoch() {
		c.said = nil
		return
	}
	if time.Since(c.saidAt) > local.RepeatAfter {
		c.saidAt = time.Now()
		c.coordinator.Tell(*c.said)
	}
}

// rise makes a the newest attempt and gives up the one before, if that is lower.
func (c *checkpointer) rise(a vnode.Attempt) {
	if a.Compare(c.attempt) <= 0 {
		return
	}
	c.drop()
	c.attempt, c.captures, c.opening = a, map[vnode.ID]vnode.Capture{}, nil
	c.taken = 0
}

func (c *checkpointer) drop() {
	if c.work != nil {
		c.work.cancel()
		c.work = nil
	}
}

// open sends the attempt to the next vnode.
func (c *checkpointer) open(ctx actor.Context) {
	if c.opening != nil && len(c.untold) > 0 {
		ctx.Send(c.system.Vnode(c.untold[0]), c.opening)
		c.untold = c.untold[1:]
	}
}

func (c *checkpointer) take(ctx actor.Context, m vnode.Capture) {
	c.rise(m.Attempt)
	if m.Attempt != c.attempt || c.captures == nil {
		return
	}
	c.captures[m.Vnode] = m
	c.open(ctx)
	owned, inForce := c.newest.OwnedUnder(m.Attempt.Version)
	if !inForce {
		return // no segment is made, so that nobody may wait for it
	}
	c.watch.Captured(m.Attempt, len(c.captures))
	if len(c.captures) < len(owned) {
		return
	}
	w := &work{attempt: m.Attempt, captures: c.captures}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	w.goes.Store(true)
	c.work, c.captures = w, nil // captures of this attempt by a later activation of a vnode come too late
	root, self := ctx.ActorSystem().Root, ctx.Self()
	c.process.Background(func(bg context.Context) {
		defer w.goes.Store(false)
		if captured := c.pack(bg, w); captured != nil {
			root.Send(self, packedUp{captured})
		}
	})
}

// pack makes the segment, stores it and reports it. If the attempt ends first, pack gives up and returns nil.
func (c *checkpointer) pack(bg context.Context, w *work) *protocol.Captured {
	ctx, cancel := context.WithCancel(bg)
	defer cancel()
	defer context.AfterFunc(w.ctx, cancel)()
	a := w.attempt
	id, err := uuid.NewV7()
	if err != nil {
		c.fail(a, err)
		return nil
	}
	packer := c.packer()
	meta := backend.CaptureMeta(c.identity, a, c.process.Self(), id)
	meta.Near = c.near
	segment, err := packer.Encode(meta, captures(w.captures))
	c.watch.Packed()
	if err != nil {
		c.fail(a, err)
		return nil
	}
	again, err := c.put(ctx, w, segment)
	if err != nil {
		return nil
	}
	// A request that was given up may still read the packer's bytes, so the packer is not used again after a second try. A
	// request that the store's client repeated by itself does no harm: the complete object already has the name.
	if !again {
		c.packers.Put(packer)
	}
	c.watch.Written(a, segment.Ref.Size)
	c.process.Problems().Fine(putSegment)
	m := protocol.Captured{Attempt: a, From: c.process.Self(), Segment: segment.Ref, Notes: make([]protocol.CaptureNote, 0, len(w.captures))}
	parts := merger.Partials{Attempt: a, Parts: make([]merger.Partial, 0, len(w.captures))}
	for v, x := range w.captures {
		m.Notes = append(m.Notes, protocol.CaptureNote{Vnode: v, Slice: x.Slice, Base: x.Base, Positions: x.Sources, From: x.From, Behind: x.Behind})
		parts.Parts = append(parts.Parts, merger.Partial{Vnode: v, Slice: x.Slice, Bytes: x.Partial})
	}
	m.Accepted = accepted(w.captures)
	c.coordinator.Merge(parts)
	c.coordinator.Tell(m)
	return &m
}

// packer returns an unused packer: that of the last attempt, unless a request may still read its bytes.
func (c *checkpointer) packer() *backend.Packer {
	if p := c.packers.Take(); p != nil {
		return p
	}
	return new(backend.Packer)
}

const putSegment = local.PutSegment

func (c *checkpointer) fail(a vnode.Attempt, err error) {
	c.process.Problems().Failed(api.ProblemStore, putSegment, err)
	c.coordinator.Tell(wire.CaptureFailed{Attempt: a})
}

// put creates the segment's object. It tries until the object exists or the attempt is over, and reports whether it made more
// than one try.
func (c *checkpointer) put(ctx context.Context, w *work, s backend.Segment) (again bool, err error) {
	retry := backoff.ForIO()
	for ; ; again = true {
		end := c.process.Problems().Slow(api.ProblemStore, putSegment, local.ErrStoreSilent)
		err := s.Put(ctx, c.store)
		end()
		if err == nil {
			return again, nil
		}
		if ctx.Err() != nil {
			return true, ctx.Err()
		}
		w.goes.Store(false)
		c.process.Problems().Failed(api.ProblemStore, putSegment, err)
		if err := retry.Wait(ctx); err != nil {
			return true, err
		}
	}
}

func captures(all map[vnode.ID]vnode.Capture) []backend.Capture {
	out := make([]backend.Capture, 0, len(all))
	for _, v := range slices.Sorted(maps.Keys(all)) {
		c := all[v]
		out = append(out, backend.Capture{
			Vnode: v, Slice: c.Slice, Base: c.Base, From: c.From, Entries: c.Entries, Positions: c.Producers, Delta: c.Delta, Partial: c.Partial, Outbox: c.Outbox,
		})
	}
	return out
}

// accepted returns, by source, the time of the newest event that any of the vnodes has accepted.
func accepted(all map[vnode.ID]vnode.Capture) map[string]vnode.Millis {
	newest := map[string]vnode.Millis{}
	for v := range all {
		for source, at := range all[v].Accepted {
			newest[source] = newest[source].Later(at)
		}
	}
	return newest
}
