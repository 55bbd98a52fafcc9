package presences

import (
	"context"
	"maps"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/vnode"
)

const (
	// The pump rests after each round, so that changes go out together. It rests longer for each reader that it has
	// woken, which leaves most of the processors to the entities, however much is shown.
	leastRest     = 20 * time.Millisecond
	restForReader = 200 * time.Microsecond // on one processor

	// credit bounds the bytes of values in the queue of one peer, which the protocol shares (I8). Beyond it the
	// rooms wait, and each keeps only its newest values.
	credit     = 1 << 20
	fullPacket = 64 << 10
)

// pump is the goroutine that passes the changes of all rooms on: to their boards, and to the other members.
type pump struct {
	in     *Instance
	called chan struct{} // holds a value if a round may have work

	mu      sync.Mutex // guards changed; taken after that of a room
	changed map[*room]bool

	// Only the goroutine uses these.
	version  uint64 // of the assignment that the couriers are for
	couriers map[pending.Host]*courier
}

// courier takes values to one other member.
type courier struct {
	to      vnode.Member
	waiting []*room // in the order in which they have got something for that member
	waits   map[*room]bool

	flying  atomic.Int64 // bytes that the member has yet to take
	isShort atomic.Bool  // rooms wait for credit
}

func newPump(in *Instance) pump {
	return pump{
		in: in, called: make(chan struct{}, 1),
		changed: map[*room]bool{}, couriers: map[pending.Host]*courier{},
	}
}

// call asks for a round that looks at a room.
func (p *pump) call(r *room) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changed[r] = true
	signal(p.called)
}

func (p *pump) takeChanged() map[*room]bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	changed := p.changed
	p.changed = map[*room]bool{}
	return changed
}

func (p *pump) run(ctx context.Context) {
	for {
		select {
		case <-p.called:
		case <-ctx.Done():
			return
		}
		readers := p.round()
		share := time.Duration(readers) * restForReader / time.Duration(runtime.GOMAXPROCS(0))
		_ = backoff.Pause(ctx, leastRest+share) // the loop ends with ctx
	}
}

// round returns how many readers it has woken.
func (p *pump) round() (readers int) {
	p.followMembers()
	for r := range p.takeChanged() {
		woken, behind := r.publish()
		readers += woken
		for _, host := range behind {
			if c := p.couriers[host]; c != nil && !c.waits[r] {
				c.waits[r] = true
				c.waiting = append(c.waiting, r)
			}
		}
	}
	for host, c := range p.couriers {
		p.send(host, c)
	}
	return readers
}

// followMembers keeps a courier for each other member of the newest record.
func (p *pump) followMembers() {
	rec := p.in.Newest()
	if rec.Assignment.Version == p.version {
		return
	}
	p.version = rec.Assignment.Version
	members := pending.HostsOf(rec)
	maps.DeleteFunc(p.couriers, func(host pending.Host, c *courier) bool { return members[host] != c.to })
	for host, m := range members {
		if p.couriers[host] == nil && m.Incarnation != p.in.Self.Incarnation {
			p.couriers[host] = &courier{to: m, waits: map[*room]bool{}}
		}
	}
}

// send sends a member the values of the rooms that wait, as far as its credit goes.
func (p *pump) send(host pending.Host, c *courier) {
	for len(c.waiting) > 0 {
		// The mark comes first, so that credit which returns just now brings a round.
		c.isShort.Store(true)
		if c.flying.Load() >= credit {
			return
		}
		c.isShort.Store(false)

		packet := c.nextPacket(host)
		if len(packet) == 0 {
			continue
		}
		size := int64(len(packet))
		c.flying.Add(size)
		p.in.ShowTo(c.to, packet, func() {
			c.flying.Add(-size)
			if c.isShort.Load() {
				signal(p.called)
			}
		})
	}
}

// nextPacket fills one from the rooms that have waited longest. A room that has more goes to the end.
func (c *courier) nextPacket(host pending.Host) (packet []byte) {
	for len(c.waiting) > 0 && len(packet) < fullPacket {
		r := c.waiting[0]
		c.waiting[0] = nil
		c.waiting = c.waiting[1:]

		var isDone bool
		packet, isDone = r.appendUnsent(packet, host)
		if isDone {
			delete(c.waits, r)
		} else {
			c.waiting = append(c.waiting, r)
		}
	}
	return packet
}
