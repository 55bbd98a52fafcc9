package ingest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/vnode"
)

// Producer is a plain producer: it counts its own events and keeps them until they are sealed. Many goroutines may use it at
// once; the events of one goroutine keep their order per key.
type Producer[K vnode.Key, E any] struct {
	name       string
	generation uint64
	target[K, E]

	mu        sync.Mutex // guards the fields below
	history   *history[E]
	admission admission[E]
	linger    lingerTimer
	askers    askers
	news      local.News
	writes    bool // reads ask it for its unsealed events
	closing   bool // accepts no more events
	yielding  bool // accepts no more events, unless the opening of a newer producer fails
	err       error
}

func newProducer[K vnode.Key, E any](of generation, to target[K, E]) *Producer[K, E] {
	p := &Producer[K, E]{name: of.name, generation: of.number, target: to, askers: askers{}}
	p.history = newHistory(of, to, p)
	p.admission = newAdmission(of.name, to, p.history)
	p.linger = newLingerTimer(p.lingered)
	return p
}

// Send takes an event and returns its position. It waits while a limit is reached, until ctx ends. The event is durable once
// a later [Producer.Flush] has returned; until then Sheaf keeps it and sends it again as needed. From now on Sheaf owns all
// memory that the event refers to.
func (p *Producer[K, E]) Send(ctx context.Context, e E) (position uint64, err error) {
	return p.take(ctx, e, nil)
}

// take takes an event. If ask is not nil, the sender waits for an answer.
func (p *Producer[K, E]) take(ctx context.Context, e E, ask *asking) (position uint64, err error) {
	hash, err := p.hashOf(e)
	if err != nil {
		return 0, fmt.Errorf("send to producer %s: %w", p.name, err)
	}
	live := ctx.Err() == nil
	p.mu.Lock()
	if ask == nil && live && p.history.stages() && p.refuses() == nil {
		position = p.history.stage(e, hash)
		p.mu.Unlock()
		return position, nil
	}
	defer p.mu.Unlock()
	return p.admitted(ctx, e, hash, ask)
}

// admitted is take for an event that has to pass the limits. The caller holds the lock.
func (p *Producer[K, E]) admitted(ctx context.Context, e E, hash uint64, ask *asking) (position uint64, err error) {
	v := vnode.Of(hash, p.process.Capacity())
	if p.history.slow.some() {
		err = p.admitSlow(ctx, []uint64{hash}, ask != nil)
	}
	if err == nil {
		err = p.admit(ctx, func() int64 { return p.history.inFlight()[p.routing.Route().Dest[v]] })
	}
	if err != nil {
		return 0, fmt.Errorf("send to producer %s: %w", p.name, err)
	}
	p.history.unstage()
	p.setWrites(true)
	alone := p.history.alone()
	if ask != nil {
		ask.vnode, ask.position = v, p.history.ask(v, ask.now, ask.ticket)
		p.askers[v] = append(p.askers[v], ask)
	}
	p.history.put(v, e, hash)
	switch {
	case !p.history.waitingFor(v): // the event has filled a batch, which is on its way
	case ask != nil && ask.batched:
		p.linger.start(p.history.at())
	case alone || ask != nil: // who waits for an answer sends nothing more until then
		p.history.sendBuffer(v)
	default:
		p.linger.start(p.history.at())
		p.history.openStage(p.admission.room())
	}
	return p.history.at(), nil
}

// SendBatch takes events in their order and returns the position of the last one; the others have the positions right before it.
// If it returns an error, it has taken none of them. It waits as [Producer.Send] does, and may then exceed the limits by the size of
// the batch. The caller keeps the slice, and Sheaf owns all memory that the events refer to.
func (p *Producer[K, E]) SendBatch(ctx context.Context, events []E) (position uint64, err error) {
	hashes, err := p.hashesOf(events)
	if err != nil {
		return 0, fmt.Errorf("send to producer %s: event %d of the batch: %w", p.name, len(hashes), err)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err = p.admitSlow(ctx, hashes, false); err == nil {
		err = p.admit(ctx, func() int64 { return slices.Max(p.history.inFlight()) })
	}
	if err != nil {
		return 0, fmt.Errorf("send to producer %s: %w", p.name, err)
	}
	p.history.unstage()
	p.setWrites(true)
	alone := p.history.alone()
	for i, hash := range hashes {
		p.history.put(vnode.Of(hash, p.process.Capacity()), events[i], hash)
	}
	if alone {
		p.history.sendBuffers()
	} else if p.history.waiting() {
		p.linger.start(p.history.at())
	}
	return p.history.at(), nil
}

// admit waits until the next event is within the limits, and releases the lock meanwhile.
func (p *Producer[K, E]) admit(ctx context.Context, inFlight func() int64) error {
	if err := p.refuses(); err != nil {
		return err
	}
	if pause := p.admission.pause(inFlight()); pause > 0 {
		return p.awaitRoom(ctx, pause, func() time.Duration { return p.admission.pause(inFlight()) })
	}
	return ctx.Err()
}

// admitSlow is admit for the limits that slow vnodes set.
func (p *Producer[K, E]) admitSlow(ctx context.Context, hashes []uint64, asks bool) error {
	if pause := p.admission.slowPause(hashes, asks); pause > 0 {
		return p.awaitRoom(ctx, pause, func() time.Duration { return p.admission.slowPause(hashes, asks) })
	}
	return nil
}

// awaitRoom waits until the next event is within the limits, or the producer takes no more.
func (p *Producer[K, E]) awaitRoom(ctx context.Context, pause time.Duration, next func() time.Duration) error {
	why := func() string { return cmp.Or(p.admission.limit(), "a late epoch") }
	wait := p.process.Problems().LongWait(api.ProblemWaiting, "send to producer "+p.name)
	defer wait.End()
	for began := time.Now(); pause > 0 && p.refuses() == nil; pause = next() {
		if err := cmp.Or(p.news.Await(ctx, &p.mu, pause), p.process.Scribe().Stalled(began)); err != nil {
			return fmt.Errorf("it waits for %s: %w", why(), err)
		}
		wait.GoesOn(why)
	}
	return cmp.Or(p.refuses(), ctx.Err())
}

// lingered sends the buffered events, unless it is better to wait for more.
func (p *Producer[K, E]) lingered() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err == nil && !p.linger.over(p.history.at()) {
		return
	}
	p.history.sendBuffers()
}

// finished implements [batchOwner].
func (p *Producer[K, E]) finished(k *keptBatch[E], b *vnode.Batch[E]) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.history.finished(k, b)
	p.news.Tell()
}

// sendSilent is [history.sendSilent] under the lock.
func (p *Producer[K, E]) sendSilent(all bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.history.sendSilent(all)
}

// resend is [history.sendKept] under the lock.
func (p *Producer[K, E]) resend(without func(vnode.ID) bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.history.sendKept(without)
}

// replied handles a vnode's reply, in the vnode's turn.
func (p *Producer[K, E]) replied(r vnode.Reply) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if (len(p.askers) > 0 || len(r.Answers) > 0) && r.Generation == p.generation {
		p.answered(r)
	}
	if superseded := p.history.replied(r); superseded {
		p.end(api.ErrFenced)
	}
	p.endIfSealed()
	p.news.Tell()
}

// written implements [origin].
func (p *Producer[K, E]) written(v vnode.ID) (w vnode.Written, some bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.err != nil || p.history.size() == 0 {
		p.setWrites(false)
		return w, false
	}
	at := p.history.sendTo(v)
	return vnode.Written{Origin: p.name, Generation: p.generation, At: at}, at > 0
}

func (p *Producer[K, E]) setWrites(writes bool) {
	if p.writes != writes {
		p.writes = writes
		p.replies.setWriter(p, writes)
	}
}

func (p *Producer[K, E]) describe(st *api.Status) {
	p.mu.Lock()
	defer p.mu.Unlock()
	st.Producers = append(st.Producers, api.ProducerStatus{Name: p.name, Sent: p.history.at(), Unsealed: p.history.size()})
	if limit := p.admission.limit(); limit != "" {
		st.Held = append(st.Held, limit)
	}
}
