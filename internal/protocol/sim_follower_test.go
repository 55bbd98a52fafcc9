package protocol_test

import (
	"math"
	"slices"
	"strings"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/vnode"
)

// client is the prefix of the ids of processes that are never members and own nothing: they only send events. Each has an id of
// its own.
const client = "client"

// client reports whether the process is a client.
func (p *process) client() bool { return strings.HasPrefix(p.self.Instance, client) }

// is reports whether a process belongs to an instance, or is any client.
func (p *process) is(id string) bool { return p.self.Instance == id || (id == client && p.client()) }

// stillFor is how long members let the ledger stand still while they want an epoch.
const stillFor = 100 * turn

// beginFollowing starts the rules of a process.
func (p *process) beginFollowing() {
	w := p.w
	role := protocol.Role{Client: p.client()}
	if w.mayLead(p.self.Instance) {
		role.Elects = &protocol.Election{
			Alone: w.static() && !w.floats, Silent: !w.clustered(), Jitter: w.r.Float64(),
			Turn: 5 * turn, Again: 20 * turn, Still: stillFor, Outside: 60 * turn, Longest: 2000 * turn,
		}
	}
	var effects []protocol.FollowerEffect
	p.follow, effects = protocol.NewFollowerRules(p.self, role, p.says, p.rec, w.now)

	// A roll call would also keep an instance from a term that the two other rules bar.
	if w.callsRolls() && !slices.Contains([]mutation{noRollCall, refusedLeads, storelessLeads}, w.mutation) {
		p.follow.AllowRollCalls()
	}
	p.obey(effects)
}

// wakeFollower calls the follower at the time that it asked for, never earlier.
func (p *process) wakeFollower() {
	// Otherwise its time lags until the next deadline, which brings elections without a reason.
	if p.w.punctual {
		p.follow.Clock(p.w.now)
	}
	if at, ok := p.follow.Deadline(); !ok || p.w.now < at {
		return
	}
	p.obey(p.follow.Tick(p.w.now))
	if at, ok := p.follow.Deadline(); ok && at <= p.w.now && p.up {
		failf("liveness: the follower of %s asks to be called at once, again and again", p.w.who(p.self))
	}
}

// obey carries out the follower's effects.
func (p *process) obey(effects []protocol.FollowerEffect) {
	w := p.w
	for _, e := range effects {
		switch {
		case e.Publish != nil:
			w.oracle.believed(p, e.Publish)
			p.learn(e.Publish)
			if p.coord != nil && w.mutation != termUnended {
				p.carry(p.coord.Learn(e.Publish))
			}
		case e.Open != nil:
			p.tellOpen(*e.Open)
		case e.Lead != nil:
			p.lead(e.Lead, *e.Report)
		case e.Report != nil:
			p.tellReport(*e.Report)
		case e.Call != nil:
			p.call(*e.Call)
		case e.Search:
			w.request(p, p.search)
		case e.Left:
			w.sayf("LEFT %s", w.who(p.self))
			w.count("drained")
			p.up, w.absent[p.self.Instance] = false, true
		case e.Stop != nil:
			p.stop(e.Stop)
		}
	}
}

// search looks for the newest record. It may fail.
func (p *process) search() {
	w := p.w
	w.count("search")
	if w.chance(w.putLoss) {
		p.obey(p.follow.Searched(nil))
		return
	}
	p.obey(p.follow.Searched(w.store.find(w.hint(), w.mutation != floorUnchecked)))
}

// call finds out whether an incarnation answers, which takes a while.
func (p *process) call(m vnode.Member) {
	w := p.w
	w.post(p, func() {
		who, answered := w.whoAnswers(p, m.Address)
		if w.mutation == nobodyCalled {
			answered = false
		} else if !answered || who.Incarnation != m.Incarnation {
			p.silent = append(p.silent, m.Incarnation)
		}
		w.sayf("CALL %s of %s: %v", w.who(m), w.who(p.self), answered)
		w.post(p, func() { p.obey(p.follow.Called(who, answered)) })
	})
}

// tellReport sends a report. A report may only supersede an incarnation that was called, or that had the address of this process.
func (p *process) tellReport(c protocol.MemberReport) {
	w := p.w
	old, _ := p.rec.Assignment.InForce(p.self.Instance)
	if old != p.self && c.Supersedes != uuid.Nil && old.Address != p.self.Address && !slices.Contains(p.silent, c.Supersedes) {
		failf("I2 %s wants to supersede %v, which it did not call", w.who(p.self), c.Supersedes)
	}
	w.tell(p, p.leader(), func(q *process) {
		if q.coord == nil {
			return
		}
		w.sayf("REPORT %s supersedes %v", w.who(c.From), c.Supersedes[14:])
		if w.mutation == reportsUnchecked {
			inForce, _ := q.rec.Assignment.InForce(c.From.Instance)
			c.Supersedes, c.Since = inForce.Incarnation, q.rec.Assignment.SinceOf(inForce)
		}
		c.Offers = slices.Clone(c.Offers)
		for i := range c.Offers {
			q.mixLog(c.Offers[i].Source, &c.Offers[i].Log)
		}
		q.carry(q.coord.Report(w.lasting.reported(p, c)))
	})
}

// greet introduces a client to a member, which sends it the newest record.
func (p *process) greet() {
	w := p.w
	w.tell(p, w.members[w.r.IntN(len(w.members))], func(q *process) {
		q.clients[p.self.Instance] = true
		rec := q.rec
		w.tellProcess(q, p, func() { p.hear(q, rec) })
	})
}

// requestID identifies a request of another process. A repeated request is carried out once.
type requestID struct {
	from   uuid.UUID
	ticket uint64
}

// granted is a response that is valid from a certain record on.
type granted struct {
	response protocol.Response
	seq      uint64
}

// request sends a request to the coordinator, and repeats it until there is a response.
func (p *process) request(name string, r protocol.Request, respond func(*protocol.Response)) {
	p.asked[name] = true
	p.tickets++
	r.Ticket, r.From, r.Sender = p.tickets, p.self, p.sender
	p.responses[r.Ticket] = respond
	p.requests = append(p.requests, r)
	p.tellRequest(r)
}

func (p *process) tellRequest(r protocol.Request) {
	p.w.tell(p, p.leader(), func(q *process) {
		if q.coord != nil {
			q.requested(p, r)
		}
	})
}

// requested takes a request of another process.
func (p *process) requested(from *process, r protocol.Request) {
	key := requestID{from.self.Incarnation, r.Ticket}
	if g, known := p.served[key]; known {
		if g != nil {
			p.tellGranted(from, g)
		}
		return
	}
	p.served[key] = nil
	ticket := r.Ticket
	p.tickets++
	r.Ticket = p.tickets
	p.theirs[r.Ticket] = true
	p.mixLog(r.Source, &r.Log)
	switch {
	case r.Producer != "" && p.w.mutation == openedAgain:
		r.Version = math.MaxUint64
	case r.Pin+r.Unpin != "" && p.w.mutation == pinnedAgain:
		r.Version = p.newest.Term
	}
	p.responses[r.Ticket] = func(a *protocol.Response) {
		g := &granted{response: *a, seq: a.Seq}
		g.response.Ticket = ticket
		p.served[key] = g
		p.tellGranted(from, g)
	}
	p.carry(p.coord.Request(r))
}

func (p *process) tellGranted(from *process, g *granted) {
	p.w.tellProcess(p, from, func() { from.granted(g) })
}

// granted takes a response, once the record that grants it is known here.
func (p *process) granted(g *granted) {
	respond := p.responses[g.response.Ticket]
	switch {
	case respond == nil:
		return
	case p.w.mutation == answersFirst && p.rec != nil:
	case p.rec == nil || p.rec.Seq < g.seq:
		p.obey(p.follow.Opened(vnode.Attempt{}, g.seq, false))
		return // the request will be repeated
	}
	delete(p.responses, g.response.Ticket)
	p.requests = slices.DeleteFunc(p.requests, func(r protocol.Request) bool { return r.Ticket == g.response.Ticket })
	respond(&g.response)
}
