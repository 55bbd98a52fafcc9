//go:build slow

package bed_test

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
	"github.com/sheaf-go/sheaf/internal/testkit/worktest"
	"github.com/sheaf-go/sheaf/saga"
	"github.com/sheaf-go/sheaf/vnode"
)

// This file checks what must hold in every epoch of a market. It may miss epochs, and see others
// late. That can hide a fault, but never makes one up.

const lookEvery = 250 * time.Millisecond

// storedEntity is the part of an [entity.State] that is checked.
type storedEntity struct {
	Of      marketKinds
	Pending work.Pending
	Rows    *[]byte
}

var marketCodec = sheaf.CBOR[storedEntity]()

// sealedMarket is one epoch.
type sealedMarket struct {
	record *ledger.Record // nil before the first
	states map[string]marketKinds
	items  []pending.Item
}

// dataOf returns nil before the start of a deal, and after its removal.
func (s *sealedMarket) dataOf(d *deal) *Deal {
	kinds := s.states[d.key()]
	data := cmp.Or(kinds.Deal, (*Deal)(kinds.Subdeal))
	if data == nil || data.Saga.Status == "" || data.N != d.n {
		return nil
	}
	return data
}

func (s *sealedMarket) sagaOf(d *deal) *saga.State {
	if data := s.dataOf(d); data != nil {
		return &data.Saga
	}
	return nil
}

func (s *sealedMarket) hasBegun(d *deal, step int) bool {
	state := s.sagaOf(d)
	return state != nil && state.Steps[step].Status != saga.Pending
}

// isDriven reports whether something is pending for a deal: in it, in a purse or for its child.
func (s *sealedMarket) isDriven(d *deal) bool {
	drives := func(x pending.Item) bool { return x.Key == d.key() && x.Name != "removal" || x.From == d.key() }
	return slices.ContainsFunc(s.items, drives) || d.child != nil && s.isDriven(d.child)
}

// read reads the newest epoch. It fails if the collector is faster.
func (m *market) read() bool {
	rec := newestIn(m.place)
	if rec == nil {
		return false
	}
	if last := m.sealed.record; last != nil && last.Epoch == rec.Epoch {
		m.sealed.record = rec
		return true
	}
	next := sealedMarket{record: rec, states: map[string]marketKinds{}}
	err := ledger.Export(context.Background(), m.place, rec, func(_ vnode.ID, e vnode.Entry) error {
		var s storedEntity
		if err := marketCodec.Decode(e.Value, &s); err != nil {
			return err
		}
		next.states[string(e.Key)] = s.Of
		next.items = append(next.items, worktest.Items(string(e.Key), s.Pending, s.Rows)...)
		return nil
	})
	if err != nil {
		m.tracef("read epoch %d: %v", rec.Epoch, err)
		return false
	}
	m.sealed = next
	return true
}

// watchFor lets some time pass.
func (m *market) watchFor(span time.Duration) {
	for ; span > 0 && !m.failed(); span -= lookEvery {
		<-time.After(min(span, lookEvery))
		m.look()
		m.cancelSleepers()
	}
}

// look checks the newest epoch.
func (m *market) look() {
	if !m.read() {
		return
	}
	for _, d := range m.deals {
		state := m.sealed.sagaOf(d)
		if state == nil {
			continue
		}
		if state.Status == saga.Undoing || state.Status == saga.Undone {
			m.outside.recordTurnedBack(d)
		}
		if !state.Ended() && m.sealed.record.Sent.Count == 0 && !m.sealed.isDriven(d) {
			m.failf("a saga is stranded: nothing is pending for deal %d", d.n)
		}
		for i, x := range state.Steps {
			if hasExpired(d.steps[i], x) && !d.expired[i] {
				d.expired[i] = true
				m.checkDeadline(d, d.steps[i])
			}
			if hasSlept(d.steps[i], x) && !d.expired[i] {
				d.expired[i] = true
				m.checkSleep(d, d.steps[i], x)
			}
		}
	}
}

func hasSlept(s dealStep, x saga.StepState) bool {
	return s.sort == sleepStep && (x.Status == saga.Done || x.Status == saga.Undone)
}

// checkSleep checks that a sleep that is over had its time, unless an operator has ended it.
func (m *market) checkSleep(d *deal, s dealStep, x saga.StepState) {
	m.count("sleeps", 1)
	at := effect{d.n, s.index}
	if s.length > 0 && x.Until.Sub(d.root().started) < s.length {
		m.failf("a sleep is too short: %v was set to end at %v", at, x.Until)
	}
	now := time.Now()
	if (now.Before(x.Until) || now.Before(s.until)) && !m.hurried[customerOf(d.key())] {
		m.failf("a sleep is too short: %v is over before %v", at, cmp.Or(x.Until, s.until))
	}
}

func hasExpired(s dealStep, x saga.StepState) bool {
	return s.sort == waitStep && strings.Contains(x.Failure, saga.ErrTimeout.Error()) ||
		s.sort == callStep && strings.Contains(x.Failure, entity.ErrGaveUp.Error())
}

// checkDeadline checks that a step whose deadline has passed had its time, outside of pauses.
func (m *market) checkDeadline(d *deal, s dealStep) {
	m.count("deadlines passed", 1)
	at := effect{d.n, s.index}
	if s.sort == waitStep && m.hurried[customerOf(d.key())] {
		return // the order may have been for its timer, or its signal
	}
	if d.signalledEarly[s.index] {
		m.failf("an early signal is lost: %v has timed out", at)
	}
	since := d.root().since
	had := time.Since(since)
	for _, p := range m.pauses {
		if p.holds(d, s) {
			end := cmp.Or(p.to, time.Now())
			had -= max(0, min(end.Sub(p.from), end.Sub(since)))
		}
	}
	const rounding = 10 * time.Millisecond // stored times are in milliseconds
	if had < dealDeadline-rounding {
		m.failf("a deadline has passed because of a pause: %v had at most %v", at, had)
	}
}

// holds reports whether the pause holds the deadline of a step.
func (p *callPause) holds(d *deal, s dealStep) bool {
	kind, name, _ := strings.Cut(p.callType, ".")
	return p.callType == steer.AllTypes || kind == d.kind && (s.sort == waitStep || name == s.name())
}

// restartDeadlines follows a return of the store: each deadline that is open there counts anew.
func (m *market) restartDeadlines() {
	for _, d := range m.deals {
		d.since = time.Now()
		state := m.sealed.sagaOf(d)
		for i, s := range d.steps {
			d.expired[i] = state != nil && hasExpired(s, state.Steps[i])
		}
	}
}

func (m *market) hasReadLog() bool {
	if m.sealed.record == nil {
		return false
	}
	cut, _ := m.sealed.record.CutOf(wishSource)
	return cut.At == uint64(len(m.log.events))
}

// atRest reports whether all sagas have ended, and nothing can change the books any more.
func (m *market) atRest() bool {
	open := func(d *deal) bool {
		if state := m.sealed.sagaOf(d); state != nil {
			return !state.Ended()
		}
		return d.parent == nil && !d.deleted
	}
	busy := func(x pending.Item) bool { return x.Call != "" || strings.HasPrefix(x.Key, "Purse/") }
	return m.hasReadLog() && m.sealed.record.Sent.Count == 0 &&
		!slices.ContainsFunc(m.deals, open) && !slices.ContainsFunc(m.sealed.items, busy)
}

// traceStates writes the last epoch of a failed schedule into its trace.
func (m *market) traceStates() {
	if !m.failed() {
		return
	}
	for _, key := range slices.Sorted(maps.Keys(m.sealed.states)) {
		if s := m.sealed.states[key]; s.Purse == nil {
			m.tracef("STATE %s: %+v", key, cmp.Or(s.Deal, (*Deal)(s.Subdeal)))
		}
	}
	for _, x := range m.sealed.items {
		m.tracef("PENDING in %s: %s %s from %q at %d: %.200s", x.Key, x.Type(), x.ID(), x.From, x.At, x.Fault)
	}
}
