package bed_test

import (
	"slices"
	"time"
)

// siege follows all else, without any fault. A plain command holds one cell for as long as the schedule likes. A
// transaction cancels the timer of another cell, and then needs the held one. It must free the other for a bystander,
// and the timer must not run meanwhile.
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
	x.addRound(sender, allVolley, held)[0].acts = []act{marks}

	return &siege{
		setter: x.newRequest(setter, byCaller, 0), holder: x.newRequest(holder, byCaller, 0),
		besieger: x.newRequest(besieger, byCaller, time.Second), bystander: x.newRequest(bystander, byCaller, 3*time.Second),
		lifted: make(chan struct{}),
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
	hasReply := func(q *request) func() bool { return func() bool { return q.reply.Load() != nil } }

	x.startCallers([]*request{s.setter, s.holder, s.besieger, s.bystander})
	x.awaitWithin(siegeLasts, "a transaction that waits has freed its other entities", hasReply(s.bystander))
	x.plan.pause(x.over, 6*time.Second)
	close(s.lifted)
	x.await("the transaction has got its entities", hasReply(s.besieger))
	x.requests = append(x.requests, s.setter, s.holder, s.besieger, s.bystander)

	if reply := s.besieger.reply.Load(); reply != nil && !slices.Contains(reply.found.Cancelled, s.setter.first.top.id) {
		x.failf("a timer has run that a transaction had cancelled in time: %+v", reply)
	}
}
