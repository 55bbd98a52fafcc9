//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// marketKinds is apart from [shopKinds], whose protobuf messages make each start of a process slow.
type marketKinds struct {
	Deal    *Deal
	Subdeal *Subdeal
	Purse   *Purse
}

// Deal is a saga whose steps are drawn. Each takes money, from a [Purse] or at a service, and its
// undoing gives back what the fields say. Later steps and signals overwrite those fields.
type Deal struct {
	Saga saga.State
	N    int // see [deal]
	Price
}

// Price is embedded, so that results and signals must be merged by leaf.
type Price struct {
	Cents   int  // each call and child overwrites it
	Tip     int  // each signal overwrites it
	Results uint // bit i is set by the result of step i
}

// Subdeal is the child of a [Deal].
type Subdeal Deal

type stepSort string

const (
	callStep  stepSort = "call"
	tellStep  stepSort = "tell"
	waitStep  stepSort = "wait"
	sleepStep stepSort = "sleep"
	childStep stepSort = "child"
)

// dealStep is a step of a plan.
type dealStep struct {
	index     int
	sort      stepSort
	permanent bool // it has no undoing
	insists   bool // it follows such a step
	givesUp   bool

	conditional bool
	skipped     bool          // only in the steps of a [deal]: its condition does not hold
	length      time.Duration // of a sleep
	until       time.Time     // or else its end
}

// mayPassAtOnce reports whether the next step may begin in the same turn as this one.
func (s dealStep) mayPassAtOnce() bool {
	return s.skipped || s.sort == waitStep || s.sort == sleepStep && s.length == 0
}

func (s dealStep) name() string { return fmt.Sprint(s.sort, s.index) }

const (
	dealDeadline = 4 * time.Second // the limit of each wait, and GiveUpAfter
	tryTimeout   = 2 * time.Second
)

// drawPlans draws the steps of both kinds.
func (m *market) drawPlans() {
	m.childKeep = oneOf(m.plan, time.Millisecond, 1000*time.Hour)
	m.steps = m.drawSteps(2+m.plan.draw(4), oneOf(m.plan, 0, 0, 1, 2, 3))
	noReturn := 0
	if s := &m.steps[m.plan.draw(len(m.steps))]; !s.insists && m.plan.draw(3) > 0 {
		*s = dealStep{index: s.index, sort: childStep, permanent: s.permanent, conditional: s.conditional}
		if s.permanent {
			noReturn = 1 + m.plan.draw(2)
		}
	}
	m.substeps = m.drawSteps(1+m.plan.draw(2), noReturn)
	m.tracef("steps %+v, of the child %+v, which is kept for %v", m.steps, m.substeps, m.childKeep)
}

func (m *market) drawSteps(undoable, permanent int) (steps []dealStep) {
	for i := range undoable + permanent {
		s := dealStep{index: i, sort: oneOf(m.plan, callStep, tellStep), permanent: i >= undoable, insists: i > undoable}
		if !s.permanent && m.plan.draw(4) == 0 {
			s.sort = waitStep
		}
		if i != undoable && m.plan.draw(5) == 0 { // also after the point of no return
			s.sort = sleepStep
			s.permanent = false
			s.length = oneOf(m.plan, 0, 0, 300*time.Millisecond, 3*time.Second)
			if s.length == 0 && m.plan.draw(3) > 0 {
				s.until = time.Now().Add(oneOf(m.plan, 2*time.Second, 8*time.Second))
			}
		}
		s.conditional = m.plan.draw(3) == 0
		s.givesUp = s.sort == callStep && !s.permanent && m.plan.draw(2) == 0
		steps = append(steps, s)
	}
	return steps
}

func hasStep(steps []dealStep, sort stepSort) bool {
	return slices.ContainsFunc(steps, func(s dealStep) bool { return s.sort == sort })
}

// dealPart returns the saga of a plan.
func dealPart[S Deal | Subdeal](b *broker, keep time.Duration, plan []dealStep) entity.Part {
	var steps []saga.Step[S]
	for _, s := range plan {
		var step saga.Step[S]
		switch s.sort {
		case callStep:
			step = dealCall[S](b, s)
		case tellStep:
			step = dealTell[S](b.m, s)
		case waitStep:
			step = saga.Wait[S](s.name(), dealDeadline, "Price")
		case sleepStep:
			step = dealSleep[S](b.m, s)
		case childStep:
			step = dealChild[S](b.m, s)
		}
		if s.conditional {
			step = saga.If(func(data S) bool { return b.m.decide(Deal(data), s) }, step)
		}
		steps = append(steps, step)
	}
	return saga.New(keep, steps...)
}

// decide is the condition of a step. If it ran again after a later step, it would find another price.
func (m *market) decide(d Deal, s dealStep) bool {
	at := effect{d.N, s.index}
	if m.hitchOf(at) == cannotDecide {
		panic(errRefused)
	}
	m.checkPrice(at, d.Price)
	return !m.deals[d.N].steps[s.index].skipped
}

func dealSleep[S Deal | Subdeal](m *market, s dealStep) saga.Step[S] {
	if !s.until.IsZero() {
		return saga.SleepUntil(s.name(), func(S) time.Time { return s.until })
	}
	return saga.Sleep(s.name(), func(data S) time.Duration {
		if m.hitchOf(effect{Deal(data).N, s.index}) == panics {
			panic(errRefused)
		}
		return s.length
	})
}

func dealCall[S Deal | Subdeal](b *broker, s dealStep) saga.Step[S] {
	do := func(ctx context.Context, id string, data *S) error {
		d := Deal(*data)
		at := effect{d.N, s.index}
		err := b.m.outside.book(ctx, b.p, id, at, d.Price)
		d.Cents = at.cents()
		d.Results |= 1 << s.index
		*data = S(d)
		return err
	}
	undo := func(ctx context.Context, id, undone string, data S) error {
		d := Deal(data)
		return b.m.outside.refund(ctx, b.p, id, undone, effect{d.N, s.index}, d.Price)
	}
	if s.permanent {
		undo = nil
	}
	limits := entity.CallLimits{Timeout: tryTimeout}
	if s.givesUp {
		limits.GiveUpAfter = dealDeadline
		limits.Parallel = 2 // so that calls wait for a slot after a pause
	}
	return saga.Call(s.name(), do, undo, limits)
}

func dealTell[S Deal | Subdeal](m *market, s dealStep) saga.Step[S] {
	pay := func(d Deal, back bool, refusedIf hitch) entity.Event {
		at := effect{d.N, s.index}
		if m.hitchOf(at) == panics {
			panic(errRefused)
		}
		c := payment{For: at.String(), Price: d.Price, Back: back, Refuse: m.hitchOf(at) == refusedIf}
		return entity.Telling(at.purse(), c)
	}
	do := func(data S) entity.Event { return pay(Deal(data), false, refuses) }
	undo := func(data S) entity.Event { return pay(Deal(data), true, neverUndoes) }
	if s.permanent {
		undo = nil
	}
	return saga.Tell(s.name(), do, undo)
}

func dealChild[S Deal | Subdeal](m *market, s dealStep) saga.Step[S] {
	start := func(parent S) (string, Subdeal) {
		d := m.deals[Deal(parent).N]
		if d.hitches[s.index] == panics {
			panic(errRefused)
		}
		return d.child.id, Subdeal(d.child.input())
	}
	done := func(parent *S, child Subdeal) {
		d := Deal(*parent)
		d.Cents = child.Cents
		*parent = S(d)
	}
	return saga.Child(s.name(), start, done)
}

// effect names a step of one deal.
type effect struct{ deal, step int }

func (e effect) String() string { return fmt.Sprintf("step %d of deal %d", e.step, e.deal) }
func (e effect) purse() string  { return fmt.Sprint((e.deal + e.step) % 3) }

// cents returns what a service charges for the step. No two steps cost the same.
func (e effect) cents() int { return 1000*(e.deal+1) + 100*(e.step+1) }

// Purse keeps the books of the steps that are commands.
type Purse struct {
	Paid, Repaid map[string][]Price // by effect
}

// payment is the command of a step, or of its undoing.
type payment struct {
	For          string
	Price        Price
	Back, Refuse bool
}

func (c payment) Apply(_ *entity.Turn, p *Purse) error {
	if c.Refuse {
		return errRefused
	}
	book := &p.Paid
	if c.Back {
		book = &p.Repaid
	}
	if *book == nil {
		*book = map[string][]Price{}
	}
	(*book)[c.For] = append((*book)[c.For], c.Price)
	return nil
}

// purge deletes a deal, whose effects stay as they are.
type purge struct{}

func (purge) Apply(t *entity.Turn, d *Deal) error {
	d.Saga.Status = saga.Undone
	t.Delete()
	return nil
}
