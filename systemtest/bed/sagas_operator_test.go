//go:build slow

package bed_test

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// operate does one thing that an operator or a fault may do to a market.
func (m *market) operate() {
	if !m.calm && m.plan.draw(2) == 0 {
		m.fault()
	}
	if m.draw(2) == 0 { // beside the planned operation, so that the two meet
		m.retryNow()
	}
	if m.paused() != nil && m.plan.draw(2) == 0 {
		m.watchFor(oneOf(m.plan, 0, dealDeadline+time.Second))
		m.resumeCalls()
		return
	}
	action := oneOf(m.plan,
		m.pauseCalls, m.orderAny, m.orderAny, m.endStuck, m.crashOne, m.restart, m.saveOrGoBack, m.saveOrGoBack)
	action()
}

func (m *market) crashOne() {
	m.count("crashes", 1)
	id := oneOf(m.plan, m.members...)
	m.tracef("CRASH %s", id)
	if len(m.members) == 1 {
		m.stopAll((*process).crash)
		m.outside.recordLapse()
		m.startAll()
	} else if p := m.processOf(id); p != nil {
		p.crash()
	}
}

func (m *market) restart() {
	m.count("restarts", 1)
	m.await("all members run", m.whole)
	m.tracef("RESTART")
	m.stopAll((*process).terminate)
	m.startAll()
}

// callPause is a time in which all members certainly knew of a pause.
type callPause struct {
	callType string
	from, to time.Time // the second is zero while it lasts
}

// paused returns the pause that lasts; nil if there is none.
func (m *market) paused() *callPause {
	if n := len(m.pauses); n > 0 && m.pauses[n-1].to.IsZero() {
		return m.pauses[n-1]
	}
	return nil
}

// hasEpoch reports whether the store has an epoch, or will get one. Commands need that.
func (m *market) hasEpoch() bool { return len(m.log.events)+len(m.told) > 0 }

func (m *market) pauseCalls() {
	if m.paused() != nil || !m.hasEpoch() {
		return
	}
	callType := steer.AllTypes
	d := oneOf(m.plan, m.deals...)
	if s := oneOf(m.plan, d.steps...); s.sort == callStep {
		callType = d.kind + "." + s.name()
	}
	m.tracef("OPERATION pause the calls of %q", callType)
	var seq uint64
	m.amend("pause-calls", func(n *ledger.Record) error {
		seq = n.Seq
		n.Steering.Pause(steer.Pause{Type: callType, Why: "sheaf pause-calls"})
		return agenda.CheckCallType(n, callType)
	})
	lags := func(p *process) bool { return p.instance().Status().Record < seq }
	m.await("all members know of the pause", func() bool { return m.whole() && !slices.ContainsFunc(m.opened(), lags) })
	m.pauses = append(m.pauses, &callPause{callType: callType, from: time.Now()})
}

func (m *market) resumeCalls() {
	pause := m.paused()
	if pause == nil {
		return
	}
	m.tracef("OPERATION resume the calls")
	pause.to = time.Now()
	callType := oneOf(m.plan, pause.callType, steer.AllTypes)
	m.amend("resume-calls", func(n *ledger.Record) error {
		agenda.Resume(n, callType)
		return nil
	})
}

// orderAny fails or drops an item, whether that is stuck or not.
func (m *market) orderAny() {
	if len(m.sealed.items) > 0 {
		m.order(oneOf(m.chance, m.sealed.items...))
	}
}

// endStuck fails or drops the items that would never end.
func (m *market) endStuck() {
	for _, x := range m.sealed.items {
		if m.isStuck(x) {
			m.order(x)
		}
	}
}

func (m *market) isStuck(x pending.Item) (stuck bool) {
	if x.Sort() != pending.Call {
		return strings.Contains(x.Fault, errRefused.Error())
	}
	m.outside.locked(x.Head.ID, func(b *booking) { stuck = b.hopeless })
	return stuck
}

func (m *market) order(x pending.Item) {
	waits := func(o steer.Order) bool { return o.Key == x.Key && o.Item == x.ID() }
	if slices.ContainsFunc(m.sealed.record.Steering.Orders, waits) || x.Sort() == pending.Call && !m.mayEndCall(x) {
		return
	}
	customer := customerOf(x.Key)
	if strings.HasPrefix(x.Key, "Purse/") {
		customer = customerOf(x.From)
	}
	m.ordered[customer] = true
	m.hurried[customer] = m.hurried[customer] || x.Sort() != pending.Call
	tool, failure := "drop-pending", ""
	if m.draw(2) == 0 {
		tool, failure = "fail-pending", "an operator has failed it"
	}
	m.tracef("OPERATION %s %s %s of %s", tool, x.Type(), cmp.Or(x.Head.ID, x.ID()), x.Key)
	m.amend(tool, func(n *ledger.Record) error {
		_, err := agenda.Order(n, &x, failure)
		return err
	})
}

// mayEndCall asks the service first if a call has no undoing: to fail it says that it has no effect.
func (m *market) mayEndCall(x pending.Item) (may bool) {
	steps := m.steps
	if strings.HasPrefix(x.Key, "Subdeal/") {
		steps = m.substeps
	}
	permanent := slices.ContainsFunc(steps, func(s dealStep) bool { return s.permanent && s.name() == x.Name })
	m.outside.locked(x.Head.ID, func(b *booking) {
		may = !permanent || b.charged == 0
		b.ordered = b.ordered || may
		b.closed = b.closed || may && permanent
	})
	return may
}

// saveOrGoBack makes a pin or a backup, or returns to the one that it has made.
func (m *market) saveOrGoBack() {
	switch {
	case !m.hasEpoch():
	case len(m.points) > 0:
		m.returnTo(m.points[0])
		m.points = nil
	case m.plan.draw(2) == 0:
		m.r.pinAll()
	default:
		m.backUp()
	}
}

// returnTo goes back as the manual says: with a pause, which lasts until the lost commands are given again.
func (m *market) returnTo(point savepoint) {
	m.stop()
	m.outside.recordLapse()
	<-time.After(oneOf(m.plan, 0, 2*dealDeadline))
	m.tracef("BACK to epoch %d", point.epoch)
	var done lifecycle.Outcome
	if point.archive != nil {
		m.count("restores", 1)
		done = m.restore(point, true)
	} else {
		m.count("rollbacks", 1)
		done = m.rewrite("rollback", lifecycle.RewriteOptions{From: lifecycle.Moment{Pin: point.pin}, PauseCalls: true})
	}
	m.sealed = sealedMarket{}
	m.await("the store can be read", m.read)
	if m.failed() {
		return
	}
	m.outside.recordReturn(&m.sealed)
	m.restartDeadlines()
	m.pauses = []*callPause{{callType: steer.AllTypes, from: time.Now()}}

	m.resume(done)
	for _, x := range m.told {
		m.tell(x)
	}
	m.await("the log is read again", func() bool {
		m.look()
		return m.hasReadLog()
	})
}
