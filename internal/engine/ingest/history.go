package ingest

import (
	"sync"

	"github.com/sheaf-go/sheaf/internal/engine/cluster"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// This file takes the events of a plain producer (producer.go) to their vnodes (vnode/actor.go),
// again if need be. All of it runs under the producer's lock, except keptBatch.finish, which takes
// that. [protocol.ProducerRules] decides what is sent again.
//
//	staged ─▶ in its vnode's buffer ─▶ in a kept batch ─▶ in flight ─▶ applied ─▶ sealed, and freed
//	                                         ▲───── sent again if the vnode lacks it ─┘
//
// A producer numbers all its events in one sequence of positions. A batch covers an interval of
// these, and holds the events in it that are for its vnode. The intervals for one vnode leave no
// gap. So the vnode notices a lost batch, and skips what comes twice (I4).
//
// Two separate things come back for a batch, in either order. It is finished when the vnode or the
// transport no longer uses its memory, whether or not it was delivered. Only a reply says that its
// events are applied or sealed.

// history holds the events of a plain producer until they are sealed. It gathers them by vnode,
// sends the batches, and sends them again if a vnode has lost them. The producer's lock guards it.
type history struct {
	eventCounts
	system  *local.System    // sends the batches
	routing *cluster.Routing // knows the actor of each vnode
	meters  *local.Meters    // counts the events that are sent again
	owner   batchOwner       // the producer
	events  *Events          // the sizes of the app's events, and new batches for them

	rules     *protocol.ProducerRules[*keptBatch] // holds the unsealed batches
	unsent    unsentEvents                        // the stage and the buffers
	asks      [][]vnode.Ask                       // by vnode: buffered events whose senders wait
	freed     int64                               // bytes of all batches that were sealed so far
	flights   flights                             // batches that are sent and not finished
	slow      slowVnodes                          // how much may be in flight to slow vnodes
	trickling map[vnode.ID]*trickle               // batches that wait for room at a slow vnode

	// stopped is set once the producer has ended. Nothing is sent then, since events that it has
	// reported as lost must not count later.
	stopped bool

	// free holds empty *keptBatch with room for a full batch. The runtime keeps a pool through one
	// more collection, so neither the pool nor its batches may lead to the instance.
	free *sync.Pool
}

// eventCounts is the part of a history that each event reads or changes, and so is shared with the
// typed code.
type eventCounts struct {
	placed    uint64 // position of the newest event that has been put into a buffer
	buffered  int    // events in buffers
	staged    int    // events after placed, which are in no buffer yet; see [sender]
	stageRoom int    // most staged events; 0 if the next event has to pass the limits, or is refused
	unsealed  int64  // bytes of batches that are not sealed, with those in buffers
	batchLen  int    // events of a full batch
}

// unsentEvents are those of a plain producer that are in no batch yet, in one buffer for each vnode.
type unsentEvents interface {
	len(v vnode.ID) int
	// first returns the position of the first event of a buffer that has some.
	first(v vnode.ID) uint64
	// unstage puts the staged events into their buffers.
	unstage()
	// makeRoom sends a buffer if the next event is too far from its first one.
	makeRoom(v vnode.ID)
	// moveTo empties a buffer into an empty batch, and returns the bytes that the events refer to.
	moveTo(v vnode.ID, b *batch) (payload int64)
	// unshare replaces the events of a batch by deep copies.
	unshare(b *batch)
	// release frees the memory of all buffers.
	release()
}

func newHistory(p *Producer) *history {
	vnodes := p.process.Capacity()
	h := &history{
		system:    p.system,
		routing:   p.routing,
		meters:    p.meters,
		owner:     p,
		events:    p.events,
		free:      &sync.Pool{},
		rules:     protocol.NewProducerRules[*keptBatch](p.name, p.generation, p.process.Sender(), vnodes),
		asks:      make([][]vnode.Ask, vnodes),
		flights:   newFlights(vnodes, p.routing.DestinationCount()),
		slow:      p.slowVnodes(),
		trickling: map[vnode.ID]*trickle{},
	}
	h.batchLen = p.events.batchLen(vnodes)
	h.unsent = p.events.newSender(p.name, vnodes, p, &p.mu, &h.eventCounts)
	return h
}

func (h *history) vnodes() int { return len(h.asks) }

// at is the position of the newest event; 0 before the first.
func (h *history) at() uint64 { return h.placed + uint64(h.staged) }

// size is the number of unsealed bytes.
func (h *history) size() int64 { return h.unsealed + h.events.bytesOf(h.staged) }

// inFlight returns the bytes that are sent and not finished, by [cluster.Routes.Dest].
func (h *history) inFlight() []int64 { return h.flights.bytes }

// waiting reports whether an event waits in a buffer.
func (h *history) waiting() bool { return h.buffered > 0 }

// waitingFor reports whether an event waits in v's buffer.
func (h *history) waitingFor(v vnode.ID) bool { return h.unsent.len(v) > 0 }

// applied reports whether v has taken its events up to a position.
func (h *history) applied(v vnode.ID, to uint64) bool { return h.rules.Applied(v, to) }

// allApplied reports whether all vnodes have taken their events up to a position.
func (h *history) allApplied(to uint64) bool { return h.rules.AllApplied(to) }

// sealed reports whether all events that were sent up to a position are known to be sealed.
func (h *history) sealed(to uint64) bool { return !h.rules.Unsealed(to) }

// holds reports whether an accepted event is not known to be sealed.
func (h *history) holds() bool { return h.buffered > 0 || h.rules.Unsealed(h.placed) }

// alone reports whether no event waits or is on its way. Then the next one is sent at once.
func (h *history) alone() bool { return h.buffered == 0 && h.flights.none() }

// busyHere reports whether v is of this instance, and has not finished a batch. Events whose
// senders wait for answers would only queue behind that. So they stay in the buffer until it is
// back, and then share a batch, and with a journal also a note.
func (h *history) busyHere(v vnode.ID) bool {
	return h.flights.underWay(v) && h.routing.Route().Dest[v] == 0
}

// ask says that the sender of the next event, which is for v, waits for an answer. It returns the
// position that the event will get. No event may be staged at that time. If now is set, the answer
// does not wait for the seal. A ticket makes the event count once even if its request is repeated
// (I16).
func (h *history) ask(v vnode.ID, now bool, ticket receipt.Ticket) (position uint64) {
	// If the buffer has to be sent before it can take the event, send it now. Later it would take
	// the ask with it, in a batch that lacks the event.
	h.unsent.makeRoom(v)
	position = h.placed + 1
	h.asks[v] = append(h.asks[v], vnode.Ask{Position: position, Now: now, Ticket: string(ticket)})
	return position
}

// maxStaged is the most events that are staged at once.
const maxStaged = 255

// openStage lets up to a number of further events be staged.
func (h *history) openStage(room int64) { h.stageRoom = int(min(room, maxStaged)) }

// closeStage makes the next event pass the limits. The staged ones stay.
func (h *history) closeStage() { h.stageRoom = 0 }

// unstage puts the staged events into their buffers, and ends the staging.
func (h *history) unstage() {
	h.closeStage()
	if h.staged > 0 {
		h.unsent.unstage()
	}
}

// sendBuffers sends all events that are in no batch yet, including the staged ones.
func (h *history) sendBuffers() {
	h.unstage()
	if h.buffered == 0 {
		return
	}
	for v := range h.vnodes() {
		if h.waitingFor(vnode.ID(v)) {
			h.sendBuffer(vnode.ID(v))
		}
	}
}

// sendBuffer sends v's buffer and keeps the batch. Staged events stay; their positions are higher.
func (h *history) sendBuffer(v vnode.ID) {
	kept := h.takeBuffer(v)
	h.buffered -= kept.batch.len()

	// Flush ends the batch's interval at the position that the rules have counted. So count up to
	// the newest buffered event first, whatever its vnode.
	for h.rules.At() < h.placed {
		h.rules.Count()
	}
	sending := h.rules.Flush(v, kept)
	*kept.batch.Header = sending.Header
	kept.batch.vnode = v
	kept.batch.owner = kept
	h.sendBatch(kept, kept.batch)
}

// sendBatch sends b, which is the batch of kept or a copy of it. For a slow vnode, the batch may
// instead wait here and go out in parts (history_slow.go).
func (h *history) sendBatch(kept *keptBatch, b *batch) {
	if !h.trickles(b) {
		h.post(kept, b)
	}
}

// post hands a batch to its vnode's actor, and counts it as in flight. If it sends nothing, the
// rules still keep the batch.
func (h *history) post(kept *keptBatch, b *batch) {
	if h.stopped {
		return
	}
	v := b.vnode
	h.flights.hear(v) // the vnode's silence is timed from now; see sendSilent
	routes := h.routing.Route()
	if routes.PIDs[v] == nil {
		// The vnode has no owner. The next one announces its position, and so gets the batch.
		return
	}

	// The batch remembers the instance against which it is counted, since the routes may have
	// changed when it is finished. This comes before lend, which copies the batch.
	b.dest = routes.Dest[v]
	kept.flights++
	h.flights.begin(v, b.dest, b.len(), h.events.bytesOf(b.len())+kept.payload)

	// Destination 0 is this process. A batch for another one is encoded, and so shares no memory.
	if b.dest == 0 && h.events.mutable {
		b = h.lend(kept, b)
	}
	h.system.Send(routes.PIDs[v], b.message())
}

// lend returns a batch for a vnode of this process, whose updates may change the events or keep
// parts of them in a state. The history must share no memory with it, or a replay would apply other
// events than those that were sent (I4). If b is the kept batch itself, the vnode gets the
// program's own values, and the history keeps a deep copy. Otherwise the vnode gets a deep copy.
func (h *history) lend(kept *keptBatch, b *batch) *batch {
	lent := b.clone()
	if first := b == kept.batch; first {
		h.unsent.unshare(kept.batch)
	} else {
		h.unsent.unshare(lent)
	}
	return lent
}

// sendAgain sends a kept batch under a new header. If there is none, it sends a batch without
// events, to which the vnode replies with its position: it may have restarted, and lost what it had
// applied.
func (h *history) sendAgain(sending protocol.Sending[*keptBatch]) {
	kept := sending.Events
	if kept == nil {
		kept = h.events.newKept()
		kept.owner = h.owner
		kept.sealed = true // there is nothing to keep
	}

	// Change only a copy: the first sending may still be in use, and a later one may need all
	// events. The copy leaves out those that the vnode has already.
	b := kept.batch.clone()
	*b.Header = sending.Header
	b.vnode = sending.Vnode
	b.owner = kept
	b.narrow(b.behind(sending.Header.From), b.len())

	h.meters.AddReplayed(uint64(b.len()))
	h.sendBatch(kept, b)
}

// sendKept sends the unanswered batches again, except to the vnodes that without excludes. A vnode
// that has applied all its batches, but not sealed them, is asked for its position. It skips vnodes
// with batches in flight: copies would only pile up, without a bound while an instance is away
// (I8).
func (h *history) sendKept(without func(vnode.ID) bool) {
	if h.stopped {
		return
	}
	skip := func(v vnode.ID) bool { return h.flights.underWay(v) || without(v) }
	for _, sending := range h.rules.Resend(skip) {
		h.sendAgain(sending)
	}
}

// sendSilent is called every hearAgain. It sends batches again to the vnodes that have been silent
// for resendAfter, or to all after a new connection to a member. Batches may be lost with a
// connection or a process, and so may the position that a new owner has announced.
func (h *history) sendSilent(all bool) {
	h.flights.look()

	// Restart a slow vnode that has far too many events in flight. It gets them again in small
	// parts.
	h.slow.look(func(v vnode.ID) int { return h.flights.events[v] })
	h.sendKept(func(v vnode.ID) bool { return !all && !h.flights.silent(v) })
}

// sendTo sends what waits for v, and returns the position up to which v has been sent batches; 0 if
// all of them are sealed.
func (h *history) sendTo(v vnode.ID) uint64 {
	h.unstage()
	if h.waitingFor(v) {
		h.sendBuffer(v)
	}
	return h.rules.Sent(v)
}

// finished records that a vnode or the transport no longer uses b, which is the batch of kept or a
// copy.
func (h *history) finished(kept *keptBatch, b *batch) {
	// This comes first, since all that follows sends only as far as the batches in flight allow.
	h.flights.end(b.vnode, b.dest, b.len(), h.events.bytesOf(b.len())+kept.payload)
	kept.flights--
	h.drip(b.vnode) // a slow vnode has room for more now

	// If the vnode has moved, its old owner does not reply. The resend that the record causes skips
	// a vnode with batches in flight, so make up for that.
	if h.routing.Route().Dest[b.vnode] != b.dest {
		h.sendKept(func(v vnode.ID) bool { return v != b.vnode })
	}

	v := b.vnode
	h.recycle(kept)

	// Send the events that have waited for the vnode to be free; see busyHere.
	if len(h.asks[v]) > 0 && !h.flights.underWay(v) && !h.stopped {
		h.sendTo(v)
	}
}

// replied frees what a vnode has sealed and sends what it lacks. It reports whether the vnode knows
// a newer generation of the producer's name.
func (h *history) replied(r vnode.Reply) (superseded bool) {
	h.flights.hear(r.Vnode)
	again, superseded := h.rules.Reply(r, func(kept *keptBatch) {
		size := h.events.weightOf(kept.batch.len()) + kept.payload
		h.unsealed -= size
		h.freed += size
		kept.sealed = true
		h.recycle(kept)
	})
	for _, sending := range again {
		h.sendAgain(sending)
	}
	return superseded
}

// left counts the events that are not known to be sealed, and returns the position of the first. A
// fenced producer reports them as lost.
func (h *history) left() (n int, first uint64) {
	h.unstage() // or the staged events would be missed
	count := func(events int, from uint64) {
		if n == 0 || from < first {
			first = from
		}
		n += events
	}

	for i := range h.vnodes() {
		if v := vnode.ID(i); h.waitingFor(v) {
			count(h.unsent.len(v), h.unsent.first(v))
		}
	}
	h.rules.Kept(func(kept *keptBatch) {
		if kept.batch.len() > 0 {
			count(kept.batch.len(), kept.batch.position(0))
		}
	})
	return n, first
}

// stop makes the history send nothing more.
func (h *history) stop() { h.stopped = true }

// release frees the buffers of a history that is stopped and holds nothing.
func (h *history) release() {
	h.unsent.release()
	clear(h.asks)
}

// keptBatch is a batch that is kept until it is sealed, and may be sent more than once.
type keptBatch struct {
	owner   batchOwner // nil while it is in the pool
	batch   *batch     // the events, with the header of the first sending
	payload int64      // bytes that the events refer to
	flights int        // sendings that are not finished, including those that trickle
	sealed  bool       // it need never be sent again

	oneAsk [1]vnode.Ask // backs batch.asks, which spares a lone ask an allocation
}

// batchOwner gets a kept batch back each time that a vnode or the transport has finished with it.
type batchOwner interface {
	finished(k *keptBatch, b *batch)
}

// finish is called in a vnode's turn, or by the transport. The caller must not hold the producer's
// lock.
func (k *keptBatch) finish(b *batch) { k.owner.finished(k, b) }

// takeBuffer returns a copy of v's events with their asks, and empties its buffer. It copies,
// because the buffer stays in the processor's cache, unlike memory that was kept for an epoch.
func (h *history) takeBuffer(v vnode.ID) *keptBatch {
	var kept *keptBatch

	// The batches of the pool are large. A few events would hold all that memory until their seal.
	if h.unsent.len(v) >= h.batchLen {
		kept, _ = h.free.Get().(*keptBatch)
	}
	if kept == nil {
		kept = h.events.newKept()
	}
	kept.owner = h.owner
	kept.payload = h.unsent.moveTo(v, kept.batch)

	switch asks := h.asks[v]; {
	case len(asks) > minBatch:
		// Give the list away, since it is too much memory to keep for each vnode.
		kept.batch.asks = asks
		h.asks[v] = nil
	case len(asks) > 0:
		kept.batch.asks = append(kept.oneAsk[:0], asks...)
		clear(asks)
		h.asks[v] = asks[:0]
	}
	return kept
}

// recycle keeps a large batch for another use, once it is both sealed and finished. Either may come
// last. Until the seal the batch may have to be sent again, and until it is finished a vnode or the
// transport may read its events.
func (h *history) recycle(kept *keptBatch) {
	if !kept.sealed || kept.flights > 0 || kept.batch.cap() < h.batchLen {
		return
	}
	kept.batch.reset()
	kept.owner = nil
	kept.sealed = false
	kept.payload = 0
	h.free.Put(kept)
}
