//go:build slow

package bed_test

import (
	"slices"
	"time"
)

// Amid faults, no wait has a bound. So two scenes follow all else, and check how long others have to wait.

// siege has a plain command that holds one cell for as long as the schedule likes. A transaction cancels the timer of
// another cell, and then needs the held one. It must free the other for a bystander, and the timer must not run
// meanwhile.
type siege struct {
	setter, holder, besieger, bystander *request
	lifted                              chan struct{}
}

const (
	siegeLasts = 40 * time.Second // at most
	siegeTimer = 6 * time.Second
)

func (x *exchange) drawSiege() *siege {
	const free, held = "c0", "c1"
	setter := x.newUnit(plainUnit, free)
	setter.top.acts = []act{setsTimer}
	holder := x.newUnit(plainUnit, held)
	holder.slow = siegeLasts + time.Second
	bystander := x.newUnit(plainUnit, free)
	bystander.top.acts = []act{marks}

	besieger := x.newUnit(atomicUnit, "besieger")
	x.addRound(besieger.top, allVolley, free)[0].acts = []act{marks, cancels}
	sender := besieger.top
	if x.plan.draw(2) == 0 {
		sender = x.addRound(sender, allVolley, "c2")[0]
	}
	if x.plan.draw(2) == 0 { // its limit passes during the stall, and the next step has none
		impatient := x.addRound(sender, allVolley, held)[0]
		impatient.within = 14 * time.Second
		impatient.isOptional = true
	}
	x.addRound(sender, allVolley, held)[0].acts = []act{marks}

	return &siege{
		setter:    x.newRequest(setter, byCaller, 0),
		holder:    x.newRequest(holder, byCaller, 0),
		besieger:  x.newRequest(besieger, byCaller, time.Second),
		bystander: x.newRequest(bystander, byCaller, 3*time.Second),
		lifted:    make(chan struct{}),
	}
}

// isLifted returns a channel that is closed when the slow call of a node is to end early.
func (s *siege) isLifted(node string) <-chan struct{} {
	if s == nil || s.holder.first.top.id != node {
		return nil
	}
	return s.lifted
}

// timerOf returns the delay of the timer that a node sets.
func (x *exchange) timerOf(n *node) time.Duration {
	if x.siege != nil && n.unit == x.siege.setter.first {
		return siegeTimer
	}
	return time.Duration(len(n.id)) * 150 * time.Millisecond
}

func (x *exchange) besiege() {
	s := x.siege
	x.count("sieges", 1)
	x.r.attend("every member has its vnodes", x.whole)
	x.tracef("SIEGE")

	x.startCallers([]*request{s.setter, s.holder, s.besieger, s.bystander})
	x.awaitWithin(siegeLasts, "a transaction that waits has freed its other entities", s.bystander.hasReply)
	x.plan.pause(x.over, 6*time.Second)
	close(s.lifted)
	x.await("the transaction has got its entities", s.besieger.hasReply)
	x.requests = append(x.requests, s.setter, s.holder, s.besieger, s.bystander)

	reply := s.besieger.reply.Load()
	if reply != nil && !slices.Contains(reply.found.Cancelled, s.setter.first.top.id) {
		x.failf("a timer has run that a transaction had cancelled in time: %+v", reply)
	}
}

// drawKnot returns requests that end in a deadlock, although no step queues when that closes. A first transaction has
// the right cell, and waits for the gate. A second one queues for the left and the right. The first then queues for
// the left too, and the second gets it.
func (x *exchange) drawKnot() []*request {
	const left, right, gate = "c0", "c1", "c2"
	hold := func(cell string, d time.Duration) *request {
		u := x.newUnit(plainUnit, cell)
		u.slow = d
		return x.newRequest(u, byCaller, 0)
	}
	first, second := x.newUnit(atomicUnit, "former"), x.newUnit(atomicUnit, "latter")
	for _, cell := range []string{right, gate, left} {
		x.addRound(first.top, allVolley, cell)[0].acts = []act{marks}
	}
	for _, n := range x.addRound(second.top, allVolley, left, right) {
		n.acts = []act{marks}
	}
	return []*request{
		hold(left, 3*time.Second), hold(gate, 2*time.Second),
		x.newRequest(first, byCaller, 500*time.Millisecond), x.newRequest(second, byCaller, 1300*time.Millisecond),
	}
}

// tieKnot checks that a probe finds the deadlock. A stall would end it too, but only after ten seconds.
func (x *exchange) tieKnot() {
	x.count("knots", 1)
	x.r.attend("every member has its vnodes", x.whole)
	x.tracef("KNOT")
	x.startCallers(x.knot)
	x.requests = append(x.requests, x.knot...)
	x.awaitWithin(10*time.Second, "a deadlock has ended at once", func() bool { return len(x.openRequests()) == 0 })
}
