package ingest

import (
	"sync"

	"github.com/sheaf-go/sheaf/internal/engine/cluster"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/partition/receipt"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// history holds the events of a plain producer until they are sealed. It gathers them by vnode, sends the batches, and sends them again
// if a vnode has lost them. The producer's lock guards it.
type history struct {
	eventCounts
	system  *local.System
	routing *cluster.Routing
	meters  *local.Meters
	owner   batchOwner
	events  *Events

	rules     *protocol.ProducerRules[*keptBatch]
	unsent    unsentEvents
	asks      [][]vnode.Ask // of the unsent events, by vnode
	freed     int64         // bytes of all batches that were sealed
	flights   flights
	slow      slowVnodes
	trickling map[vnode.ID]*trickle
	stopped   bool // the producer has ended: events that it reported as lost must not count later

	// free holds empty *keptBatch with room for a full batch. The runtime keeps a pool through one more
	// collection, so neither the pool nor its batches lead to the instance.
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

// at is the position of the newest event.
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

// busyHere reports whether v is of this instance, and has not finished a batch. Questions would queue
// behind that. So they stay in the buffer until it is back, and share a batch and a note.
func (h *history) busyHere(v vnode.ID) bool {
	return h.flights.underWay(v) && h.routing.Route().Dest[v] == 0
}

// ask says that the sender of the next event, which is for v, waits for an answer. It returns the position of that event.
func (h *history) ask(v vnode.ID, now bool, ticket receipt.Ticket) (position uint64) {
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

// sendBuffer sends v's buffer and keeps the batch.
func (h *history) sendBuffer(v vnode.ID) {
	kept := h.takeBuffer(v)
	h.buffered -= kept.batch.len()

	for h.rules.At() < h.placed { // a batch reaches up to the newest event, whatever its vnode
		h.rules.Count()
	}
	sending := h.rules.Flush(v, kept)
	*kept.batch.Header = sending.Header
	kept.batch.vnode = v
	kept.batch.owner = kept
	h.sendBatch(kept, kept.batch)
}

func (h *history) sendBatch(kept *keptBatch, b *batch) {
	if !h.trickles(b) {
		h.post(kept, b)
	}
}

func (h *history) post(kept *keptBatch, b *batch) {
	if h.stopped {
		return
	}
	v := b.vnode
	h.flights.hear(v)
	routes := h.routing.Route()
	if routes.PIDs[v] == nil {
		return // v has no owner; the next one answers with its position
	}

	b.dest = routes.Dest[v]
	kept.flights++
	h.flights.begin(v, b.dest, b.len(), h.events.bytesOf(b.len())+kept.payload)

	if b.dest == 0 && h.events.mutable {
		b = h.lend(kept, b)
	}
	h.system.Send(routes.PIDs[v], b.message())
}

// lend returns a batch for a vnode of this process, whose updates may change the events or keep parts of them in a state. So the history
// shares no memory with it (I4). The first time, the vnode gets the program's own values.
func (h *history) lend(kept *keptBatch, b *batch) *batch {
	lent := b.clone()
	if first := b == kept.batch; first {
		h.unsent.unshare(kept.batch)
	} else {
		h.unsent.unshare(lent)
	}
	return lent
}

// sendAgain sends a kept batch under a new header, or a question without events.
func (h *history) sendAgain(sending protocol.Sending[*keptBatch]) {
	kept := sending.Events
	if kept == nil {
		kept = h.events.newKept()
		kept.owner = h.owner
		kept.sealed = true
	}

	b := kept.batch.clone()
	*b.Header = sending.Header
	b.vnode = sending.Vnode
	b.owner = kept
	b.narrow(b.behind(sending.Header.From), b.len())

	h.meters.AddReplayed(uint64(b.len()))
	h.sendBatch(kept, b)
}

// sendKept sends the unanswered batches again, except to the vnodes that without excludes. It skips vnodes with batches on
// their way: copies would only pile up, without a bound while an instance is away (I8).
func (h *history) sendKept(without func(vnode.ID) bool) {
	if h.stopped {
		return
	}
	skip := func(v vnode.ID) bool { return h.flights.underWay(v) || without(v) }
	for _, sending := range h.rules.Resend(skip) {
		h.sendAgain(sending)
	}
}

// sendSilent is called every hearAgain. It sends batches again to each vnode, or only to those that have been silent for resendAfter: they
// may be lost with a connection or a process, and so may the position that a new owner announced.
func (h *history) sendSilent(all bool) {
	h.flights.look()
	h.slow.look(func(v vnode.ID) int { return h.flights.events[v] })
	h.sendKept(func(v vnode.ID) bool { return !all && !h.flights.silent(v) })
}

// sendTo sends what waits for v, and returns the position of v's newest event; 0 if there is none.
func (h *history) sendTo(v vnode.ID) uint64 {
	h.unstage()
	if h.waitingFor(v) {
		h.sendBuffer(v)
	}
	return h.rules.Sent(v)
}

// finished records that a vnode no longer uses a batch.
func (h *history) finished(kept *keptBatch, b *batch) {
	h.flights.end(b.vnode, b.dest, b.len(), h.events.bytesOf(b.len())+kept.payload)
	kept.flights--
	h.drip(b.vnode)

	if h.routing.Route().Dest[b.vnode] != b.dest { // v has moved, and its old owner does not answer
		h.sendKept(func(v vnode.ID) bool { return v != b.vnode })
	}

	v := b.vnode
	h.recycle(kept)
	if len(h.asks[v]) > 0 && !h.flights.underWay(v) && !h.stopped { // see busyHere
		h.sendTo(v)
	}
}

// replied frees what a vnode has sealed and sends what it lacks. It reports whether the vnode knows a newer generation of the name.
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

// left counts the events that are not known to be sealed, and returns the position of the first.
func (h *history) left() (n int, first uint64) {
	h.unstage()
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
	owner   batchOwner
	batch   *batch
	payload int64 // bytes that the events refer to
	flights int   // times sent and not finished
	sealed  bool  // not needed any more

	oneAsk [1]vnode.Ask // spares a lone question an allocation
}

// batchOwner gets a kept batch back each time that a vnode or the transport has finished with it.
type batchOwner interface {
	finished(k *keptBatch, b *batch)
}

// finish is called in a vnode's turn, or by the transport.
func (k *keptBatch) finish(b *batch) { k.owner.finished(k, b) }

// takeBuffer returns a copy of v's events, and empties its buffer. That stays in the processor's cache, unlike memory that was kept for an epoch.
func (h *history) takeBuffer(v vnode.ID) *keptBatch {
	var kept *keptBatch
	if h.unsent.len(v) >= h.batchLen {
		kept, _ = h.free.Get().(*keptBatch)
	}
	if kept == nil {
		kept = h.events.newKept()
	}
	kept.owner = h.owner
	kept.payload = h.unsent.moveTo(v, kept.batch)

	switch asks := h.asks[v]; {
	case len(asks) > minBatch: // too much memory to keep for each vnode
		kept.batch.asks = asks
		h.asks[v] = nil
	case len(asks) > 0:
		kept.batch.asks = append(kept.oneAsk[:0], asks...)
		clear(asks)
		h.asks[v] = asks[:0]
	}
	return kept
}

// recycle keeps a large batch for another use once it is sealed and not on its way.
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
