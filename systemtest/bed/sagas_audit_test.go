//go:build slow

package bed_test

import (
	"cmp"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// audit compares the sagas of a market at rest with the books of the services and the purses.
func (m *market) audit() {
	for _, d := range m.deals {
		for _, s := range d.steps {
			m.checkMoney(effect{d.n, s.index})
			if s.skipped {
				m.checkUntouched(d, s)
			}
		}
		// A deleted deal has left its effects as they were. The parent answers for a removed child.
		if state := m.sealed.sagaOf(d); state != nil {
			m.count("sagas "+string(state.Status), 1)
			m.checkReason(d, state)
			m.checkSteps(d, state)
		}
	}
}

// checkPrice checks the fields with which a step begins.
func (m *market) checkPrice(at effect, seen Price) {
	if want := m.deals[at.deal].centsBefore(at.step); !slices.Contains(want, seen.Cents) || seen.Tip == 0 {
		m.trace.failf("a step has wrong fields: %v sees %+v, want %d cents and a tip", at, seen, want)
	}
}

// booksOf returns what a step has taken and given back, at a service or in a purse.
func (m *market) booksOf(at effect) booking {
	b := m.outside.bookingOf(at)
	paid, repaid := m.paymentsOf(at)
	for _, p := range paid {
		b.charged += p.Cents + p.Tip
	}
	for _, p := range repaid {
		b.refunded += p.Cents + p.Tip
	}
	return b
}

func (m *market) paymentsOf(at effect) (paid, repaid []Price) {
	purse := cmp.Or(m.sealed.states[entity.Key[Purse](at.purse())].Purse, &Purse{})
	return purse.Paid[at.String()], purse.Repaid[at.String()]
}

// checkMoney checks that a step has taken its price at most once, and given back all of it or nothing.
func (m *market) checkMoney(at effect) {
	paid, _ := m.paymentsOf(at)
	for _, p := range paid {
		m.checkPrice(at, p)
	}
	if b := m.booksOf(at); len(paid) > 1 || b.refunded != 0 && b.refunded != b.charged {
		m.failf("money is not conserved: %v has taken %d cents, and given back %d", at, b.charged, b.refunded)
	}
}

// checkUntouched checks that a step whose condition does not hold was neither tried nor undone.
func (m *market) checkUntouched(d *deal, s dealStep) {
	at := effect{d.n, s.index}
	paid, repaid := m.paymentsOf(at)
	if m.outside.bookingOf(at).of != nil || len(paid)+len(repaid) > 0 {
		m.failf("a skipped step has acted: %v", at)
	}
	if s.sort != childStep {
		return
	}
	if m.sealed.sagaOf(d.child) != nil {
		m.failf("a skipped step has acted: %v has started its child", at)
	}
	for _, sub := range d.child.steps {
		m.checkUntouched(d.child, sub)
	}
}

// checkReason checks that a saga has ended as its commands allow.
func (m *market) checkReason(d *deal, state *saga.State) {
	hasFailed := func(x saga.StepState) bool { return x.Failure != "" }
	cancelled := strings.Contains(state.Failure, saga.ErrCancelled.Error())
	switch {
	case d.parent != nil:
	case cancelled && !d.cancelled:
		m.failf("deal %d has got the cancel of another", d.n)
	case state.Status == saga.Undone && !cancelled && !slices.ContainsFunc(state.Steps, hasFailed):
		m.failf("deal %d is undone for no reason", d.n)
	case d.cancelledEarly && state.Status == saga.Done && !m.hurried[d.id]:
		m.failf("an early cancel is lost: deal %d is done", d.n)
	}
}

func isAbandoned(x saga.StepState) bool { return x.Status == saga.Abandoned }

// checkSteps checks that all steps of a saga stand or none, but for those that it calls abandoned.
func (m *market) checkSteps(d *deal, state *saga.State) {
	done := state.Status == saga.Done
	for i, x := range state.Steps {
		at := effect{d.n, i}
		switch {
		case isAbandoned(x) && m.ordered[customerOf(d.key())]:
			m.count("abandoned steps", 1)
		case x.Status == saga.Skipped && d.steps[i].skipped:
			m.count("skipped steps", 1)
		case d.steps[i].skipped && (done || x.Status != saga.Pending && d.hitches[i] != cannotDecide),
			x.Status == saga.Skipped:
			m.failf("%v is %s, against its condition", at, x.Status)
		case isAbandoned(x), done != (x.Status == saga.Done):
			m.failf("%v is %s in a saga that is %s", at, x.Status, state.Status)
		case done && d.steps[i].sort == waitStep && (!x.Signalled || m.sealed.dataOf(d).Tip == d.input().Tip):
			m.failf("%v is done without its signal, or without the field of that", at)
		default:
			m.checkEffect(d, d.steps[i], done)
		}
	}
}

// checkEffect checks that the effect of a step stands, or that it does not.
func (m *market) checkEffect(d *deal, s dealStep, want bool) {
	at := effect{d.n, s.index}
	b := m.booksOf(at)
	stands := b.charged > b.refunded
	switch {
	case s.sort == childStep:
		if child := m.sealed.sagaOf(d.child); child != nil && slices.ContainsFunc(child.Steps, isAbandoned) {
			m.failf("%v does not say that its child has an abandoned step", at)
		}
		for _, sub := range d.child.steps {
			m.checkEffect(d.child, sub, want && !sub.skipped)
		}
	case s.sort == waitStep, s.sort == sleepStep, stands == want:
	case stands && b.forgotten, !stands && b.undoingForgotten:
		// After going back the saga has taken the other branch, for a reason that was checked.
		m.count("effects that going back leaves to the operator", 1)
	default:
		m.failf("a saga stands in part: the effect of %v stands: %v, want %v", at, stands, want)
	}
}
