package ingest

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/actors/protocol"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/deep"
	"github.com/sheaf-go/sheaf/internal/local"
	"github.com/sheaf-go/sheaf/internal/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

const (
	readLen      = 2048                  // events read at once
	lingerSource = 5 * time.Millisecond  // silence after which buffered events are sent
	holdSource   = 25 * time.Millisecond // longest wait of a buffered event while others come one by one
	maxCapturing = 4                     // vnodes that hold a barrier of one source before putBarriers pauses
	resendAfter  = 3 * time.Second       // time until unanswered batches are sent again
	hearAgain    = time.Second           // time until a vnode is asked for its position again
	yieldChunks  = 128                   // chunks between two pauses, about a millisecond: a vnode may wait for the processor
	lateLook     = 5 * time.Millisecond  // time between two looks whether an epoch is still late
	reopenSource = "read source "
)

// source is the shell around [protocol.SourceRules]: one goroutine reads ahead, another distributes the events to the vnodes.
type source[K vnode.Key, E any] struct {
	name string
	log  string // empty for a resumable producer
	from *userLog[E]
	target[K, E]
	mask   uint64 // capacity-1 if that is a power of two, else 0
	checks bool   // keys may be too long and are checked

	pushed   pushed // nil unless the program pushes the events
	inbox    *local.Inbox[toSource]
	free     *local.FreeList[sourceBatch[K, E]]
	credit   *credit
	done     chan struct{} // closed when the end is sealed
	read     atomic.Uint64 // position, for Status
	sealed   atomic.Uint64
	taken    []atomic.Uint64 // positions that the vnodes reported; nil unless the program pushes the events
	ended    atomic.Bool
	stopping atomic.Bool
	silence  atomic.Pointer[silence] // nil while the source starts, fails or has events
	granted  atomic.Bool             // a record made this instance the reader, and end is set
	end      context.CancelFunc      // stops the source of a resumable producer

	// Only the goroutine in run uses the fields below.
	rules    *protocol.SourceRules
	buffers  []vnode.Run[E]  // one per vnode
	walker   *deep.Walker[E] // nil if events refer to no memory
	buffered int64           // about the bytes that the events in buffers refer to
	used     []toSource
	ahead    *readAhead[E]
	chunk    chunk[E]  // events that are not distributed yet
	taking   int       // number of events that chunk had when it was taken
	took     time.Time // time at which it was taken
	hashes   []uint64  // hashes of the keys of the first events of chunk
	space    []uint64  // memory for hashes
	to       recipients[K, E]
	dealt    int // chunks, or parts of them, that were distributed
	batch    int // events per batch
	heard    time.Time
	lost     bool      // a batch was lost, and others may be lost too
	connects uint64    // value of peers.Connects at the last look
	told     time.Time // last time that the cut was sent
	asked    time.Time // last time that the vnodes were asked for their positions
	retryAt  time.Time // earliest time to open the source again
	flushed  time.Time // last time that all buffers were sent; zero: send them now
	again    replay
	debt     debt
	view     *vnode.View     // newest that the rules know
	skipped  uint64          // position of the newest skipped event that was reported
	reached  uint64          // highest position that a vnode has reported; an earlier reader may have read further than this one
	stalled  bool            // the problem of a replay that waits is reported
	flushes  []*awaitedFlush // flushes that wait for replies of vnodes
}

func newSource[K vnode.Key, E any](to target[K, E], reads protocol.SourceLog, from *userLog[E], pushed pushed) *source[K, E] {
	n := to.process.Capacity()
	s := &source[K, E]{
		name: reads.Source, log: reads.Log, from: from, pushed: pushed, target: to, batch: batchLen[E](n),
		inbox: local.NewInbox[toSource](), free: local.NewFreeList[sourceBatch[K, E]](2 * n), done: make(chan struct{}),
		buffers: make([]vnode.Run[E], n), space: make([]uint64, 0, readLen), heard: time.Now(), walker: deep.For[E](),
		to: to.recipients(), checks: to.keys.ID() == "string", credit: newCredit(to.limits.InFlight, n, to.routing.DestinationCount()),
	}
	if n&(n-1) == 0 {
		s.mask = uint64(n - 1)
	}
	if pushed != nil {
		s.taken = make([]atomic.Uint64, n)
	}
	return s
}

// pushed is a source with events that the program pushes. It keeps them until they are sealed.
type pushed interface {
	begin(at uint64, ended bool) // sets the sealed position
	free(sealed uint64)
	newest(v vnode.ID) uint64    // position of the newest event for a vnode; 0 if there is none
	passed(cut backend.Cut) bool // the cut was sealed for another producer of the name
	flushed(ctx context.Context) error
	shut()          // accept no more events
	fail(err error) // return this error from now on
	full() bool     // its sender waits for a seal
}

// toSource is a message to a source. One of its fields is set.
type toSource struct {
	reply   vnode.Reply
	view    *vnode.View
	attempt vnode.Attempt
	flush   *awaitedFlush
	read    *vnode.ID // the program reads this vnode: its events must not wait for others
}

// begin sets the position where the source begins.
func (s *source[K, E]) begin(at uint64, ended bool) {
	s.read.Store(at)
	s.sealed.Store(at)
	if s.pushed != nil {
		s.pushed.begin(at, ended)
	}
}

func (s *source[K, E]) replied(r vnode.Reply) { s.inbox.Put(toSource{reply: r}) }

// run distributes events until the end is sealed, ctx ends, or its debt is overdue. It reports whether the end is sealed.
func (s *source[K, E]) run(ctx context.Context) (ended bool) {
	defer s.hangUp()
	for ctx.Err() == nil && !s.debt.overdue {
		s.attend()
		if s.rules.Done() {
			return true
		}
		if s.stops() && !s.rules.Replaying() {
			s.hangUp()
		}
		if len(s.chunk.events) > 0 && s.rules.Ready() {
			s.deal(ctx)
			continue
		}
		s.idle(ctx)
	}
	return false
}

// attend handles all messages and sends the barriers that are due. It never blocks.
func (s *source[K, E]) attend() {
	s.used = s.inbox.Take(s.used)
	for i := range s.used {
		s.hear(&s.used[i])
	}
	s.tellFlushes()
	if connects := s.peers.Connects(); s.lost || connects != s.connects {
		s.lost, s.connects = false, connects // what was sent to a restarted member before the connection to it is lost
		s.sendAgain()
	}
	if s.rules.Ready() {
		s.askAll()
		s.putBarriers()
	}
	s.tellCut()
	s.read.Store(s.rules.High())
	if sealed := s.rules.Sealed(); sealed > s.sealed.Load() {
		s.sealed.Store(sealed)
		s.from.trail.forget(sealed)
		if s.pushed != nil {
			s.pushed.free(sealed)
		}
	}
}

func (s *source[K, E]) hear(m *toSource) {
	switch {
	case m.view != nil:
		if m.view.Repaired > s.view.Repaired {
			s.hangUp()
			for v := range s.buffers {
				s.buffers[v].Reset()
			}
			s.skipped = 0
		}
		if s.rules.Learn(m.view); m.view.Seq > s.view.Seq {
			s.view = m.view
		}
		s.tellEnd()
	case m.flush != nil:
		s.flushes = append(s.flushes, m.flush)
	case m.read != nil:
		if s.rules.Ready() {
			s.send(*m.read)
		}
	case !m.attempt.IsZero():
		s.rules.Open(m.attempt)
		s.told = time.Time{}
	default:
		s.heard, s.reached = time.Now(), max(s.reached, m.reply.Applied)
		if s.taken != nil {
			s.taken[m.reply.Vnode].Store(m.reply.Applied)
		}
		if cut, cutting := s.rules.Cut(); cutting && m.reply.Kind == vnode.Ahead && m.reply.Applied > cut.At {
			s.coordinator.Tell(wire.CaptureFailed{Attempt: cut.Attempt}) // a source names one cut per attempt; the next cut lies above the refused one
		}
		if s.rules.Reply(m.reply) {
			s.buffers[m.reply.Vnode].Reset()
			s.lost = s.lost || (m.reply.Kind == vnode.Gap && m.reply.Round != vnode.AnyRound)
		}
	}
}

// tellCut sends the cut of the open attempt to the coordinator, and repeats it now and then.
func (s *source[K, E]) tellCut() {
	if cut, ok := s.rules.Cut(); ok && time.Since(s.told) > local.RepeatAfter {
		s.told = time.Now()
		s.coordinator.Tell(cut)
	}
}

// tellEnd requests an epoch that seals the end, now: no event follows that the epoch could wait for. The request is repeated
// after every record, since a coordinator ignores some requests while an attempt is open.
func (s *source[K, E]) tellEnd() {
	if s.rules.Ended() && !s.rules.Done() {
		s.ended.Store(true)
		s.coordinator.Tell(wire.Hurry{})
		s.coordinator.Tell(wire.Want{})
	}
}

// askAll asks the vnodes that have not reported their position for it, and repeats the question now and then. Most vnodes get
// so few events that nothing else would show that the question or the answer was lost.
func (s *source[K, E]) askAll() {
	if s.rules.Unheard().Len() == 0 {
		return
	}
	if time.Since(s.asked) > hearAgain {
		s.asked = time.Now()
		s.rules.AskAgain(s.credit.underWay)
	}
	for v := range s.rules.Unheard().All {
		if s.rules.AskDue(v) {
			s.send(v)
		}
	}
}

// putBarriers sends the barriers that are due to a few vnodes at a time, so that the others apply events while these capture.
// If a full buffer waits behind a barrier, flush sends the barrier at once.
func (s *source[K, E]) putBarriers() {
	if _, cutting := s.rules.Cut(); !cutting {
		return
	}
	for v := range s.rules.Pending().All {
		if s.rules.Capturing() >= maxCapturing {
			return
		}
		if s.rules.BarrierDue(v) {
			s.send(v)
		}
	}
}

// idle sends buffered events and waits for messages or the next chunk.
func (s *source[K, E]) idle(ctx context.Context) {
	if s.buffered > buffersRoom && s.rules.Ready() { // large events fill the memory long before a buffer (I8)
		s.flushed, s.buffered = time.Time{}, 0
		s.flushAll(ctx)
	}
	if s.take() {
		return
	}
	s.debt.note(s.pushed == nil && len(s.chunk.events) == 0 && s.rules.At() < max(s.rules.High(), s.reached), s.rules.At())
	pause := s.flushAll(ctx)
	s.start(ctx)
	news, gather := s.news()
	if s.take() {
		return
	}
	if gather {
		pause = gatherFor
	} else {
		s.judgeQuiet()
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-ctx.Done():
	case <-s.inbox.Woken():
	case <-news:
	case <-timer.C:
		if !gather {
			s.flushed = time.Time{}
			s.resend()
		}
	}
}

// flushAll sends the buffered events if it last did so a while ago, and returns how long to wait next. A source that reads as
// fast as it can is idle for moments too, and must not send half-empty batches then.
func (s *source[K, E]) flushAll(ctx context.Context) time.Duration {
	if held := time.Since(s.flushed); held < holdSource {
		return min(lingerSource, holdSource-held)
	}
	for v := range s.buffers {
		if len(s.buffers[v].Items) > 0 {
			s.flush(ctx, vnode.ID(v))
		}
	}
	s.flushed = time.Now()
	return local.RepeatAfter
}

// written implements [origin]. Only pushed events are the program's own: it does not know how far a source was read.
func (s *source[K, E]) written(v vnode.ID) (w vnode.Written, some bool) {
	if s.pushed == nil {
		return w, false
	}
	at := s.pushed.newest(v)
	if s.taken[v].Load() < at {
		s.inbox.Put(toSource{read: &v})
	}
	return vnode.Written{Origin: s.name, At: at}, at > 0
}

func (s *source[K, E]) describe(st *api.Status) {
	sealed := s.sealed.Load() // loaded before read, so that it is never larger
	read, end := s.read.Load(), s.from.end.Load()
	if end != 0 {
		end = max(end, read) // a reader that waits for events is not asked for the end
	}
	flying, holding := s.credit.status()
	st.Sources = append(st.Sources, api.SourceStatus{Name: s.name, Read: read, Sealed: sealed, End: end, InFlight: flying, Ended: s.ended.Load()})
	for _, dest := range holding {
		st.Held = append(st.Held, "in_flight of source "+s.name+s.routing.ToDest(dest))
	}
	if s.pushed != nil && s.pushed.full() {
		st.Held = append(st.Held, "history of producer "+s.name)
	}
}
