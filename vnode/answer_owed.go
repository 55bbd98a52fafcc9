package vnode

import (
	"maps"
	"slices"
)

// owedAnswers are the answers that ended activations of a vnode have left, oldest first. As a
// message, they pass from an actor to the one that replaces it.
//
// A restart does not void the captures before it: a record may name one later, or may have named it
// while the vnode was busy. No activation then applies its events again, so their callers can get
// no other answers than these.
type owedAnswers []leftAnswers

// leftAnswers are the answers of one ended activation, with its captures that may yet be sealed.
type leftAnswers struct {
	answers  answers
	captures []pending
}

// leaveAnswers keeps the answers of an activation that ends, if a capture may hold their events.
func (a *actorCore) leaveAnswers() {
	if len(a.answers.kept) == 0 || len(a.rules.pending) == 0 {
		return
	}

	// Restarts can go on while nothing is sealed (I8). The oldest entry stays, since an attempt takes
	// only the first capture of a vnode.
	if len(a.owed) >= maxPending {
		a.owed = slices.Delete(a.owed, 1, 2)
	}
	a.owed = append(a.owed, leftAnswers{a.answers, slices.Clone(a.rules.pending)})
	a.answers = answers{}
}

// passOwedAnswers sends the owed answers to the next actor of the vnode, which keeps the mailbox.
func (a *actorCore) passOwedAnswers() {
	if len(a.owed) > 0 && a.host != nil {
		a.host.TellVnode(a.id, a.owed)
	}
	a.owed = nil
}

// inheritAnswers takes the owed answers of the previous actor. Their seal may have arrived first.
func (a *actorCore) inheritAnswers(owed owedAnswers) {
	a.owed = slices.Concat(owed, a.owed)
	if a.view != nil {
		a.giveOwedAnswers(a.view)
	}
	if a.rules != nil {
		a.giveOwedAnswers(a.rules.view)
	}
}

// giveOwedAnswers gives the answers of ended activations whose events a record has sealed.
func (a *actorCore) giveOwedAnswers(v *View) {
	for i := range a.owed {
		left := &a.owed[i]
		for _, capture := range left.captures {
			if capture.slice == v.Tips[a.id] {
				a.giveAnswersUpTo(capture.applied, &left.answers, v)
			}
		}

		// No later record can name the capture of an attempt that this one has reached.
		left.captures = slices.DeleteFunc(left.captures, func(capture pending) bool {
			return Epoch(capture.slice.Attempt.Number) <= v.Epoch
		})
	}
	a.owed = slices.DeleteFunc(a.owed, func(left leftAnswers) bool {
		return len(left.captures) == 0
	})
}

// giveAnswersUpTo sends each producer the answers to its sealed events, and removes these from x.
func (a *actorCore) giveAnswersUpTo(sealed Positions, x *answers, v *View) {
	for _, origin := range slices.Sorted(maps.Keys(sealed)) {
		p := sealed[origin]
		reply := Reply{
			Kind: Took, Vnode: a.id, Origin: origin, Generation: p.Generation,
			Applied: p.At, Sealed: p.At, Round: AnyRound, To: v.Openers[origin],
		}
		reply.Answers = x.take(&reply)
		if reply.Answers != nil {
			a.inst.Reply(reply)
		}
	}
}
