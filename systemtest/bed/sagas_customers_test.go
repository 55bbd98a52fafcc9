//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// deal is what the model knows of one saga. Its number tells it from others with its id.
type deal struct {
	n        int
	kind, id string // the id begins with the customer
	steps    []dealStep
	hitches  []hitch // by step
	parent   *deal
	child    *deal

	cancelled, deleted bool
	cancelledEarly     bool         // before the start
	signalledEarly     map[int]bool // by step

	// Only the operator uses these.
	started time.Time    // when its start was first given
	since   time.Time    // none of its deadlines counts from an earlier time
	expired map[int]bool // the steps whose deadlines or sleeps were seen to have passed
}

// hitch is what goes wrong with a step, in each try.
type hitch string

const (
	noHitch      hitch = "-"
	refuses      hitch = "refuses"
	neverUndoes  hitch = "never undoes"
	panics       hitch = "panics"        // the function that begins a command, a sleep or a child
	cannotDecide hitch = "cannot decide" // its condition panics
	neverAnswers hitch = "never answers" // a service, which books all the same if that can be undone
	dawdles      hitch = "dawdles"       // the function of a call ignores its context
)

func (m *market) hitchOf(e effect) hitch { return m.deals[e.deal].hitches[e.step] }

func (d *deal) key() string { return d.kind + "/" + d.id }
func (d *deal) input() Deal { return Deal{N: d.n, Price: Price{Cents: 1000 * (d.n + 1), Tip: 1}} }

func (d *deal) root() *deal {
	if d.parent != nil {
		return d.parent
	}
	return d
}

// centsBefore is the plain program: it returns the values of Cents that a step may find. There are
// several only past a point of no return, where a saga continues without the result of an abandoned step.
func (d *deal) centsBefore(step int) (possible []int) {
	for _, s := range slices.Backward(d.steps[:step]) {
		if s.skipped {
			continue
		}
		switch s.sort {
		case childStep:
			return append(possible, d.child.centsBefore(len(d.child.steps))...)
		case callStep:
			possible = append(possible, effect{d.n, s.index}.cents())
			if !s.insists {
				return possible
			}
		case tellStep, waitStep, sleepStep:
		}
	}
	return append(possible, d.input().Cents)
}

func customerOf(key string) string {
	customer, _, _ := strings.Cut(entity.ID(key), ".")
	return customer
}

// wish is a command of a customer.
type wish struct {
	event  entity.Event
	tell   func(context.Context, *entity.Instance[marketKinds]) error
	direct bool  // it is given with Tell, and not through the log
	starts *deal // nil for other commands
}

func wishOf[S any, C entity.Command[S]](id string, c C) wish {
	tell := func(ctx context.Context, in *entity.Instance[marketKinds]) error { return entity.Tell(ctx, in, id, c) }
	return wish{event: entity.Telling(id, c), tell: tell}
}

// drawCustomer draws the deals of one id. Each but the last is deleted at some moment.
func (m *market) drawCustomer() {
	id := fmt.Sprint("c", len(m.scripts))
	lives := oneOf(m.plan, 1, 1, 2, 3)
	direct := lives == 1 && m.plan.draw(2) == 0 // a repeated Tell might reach the next deal
	var script []wish
	for life := range lives {
		d := m.drawDeal("Deal", id, m.steps)
		if hasStep(d.steps, childStep) {
			d.child = m.drawDeal("Subdeal", fmt.Sprint(id, ".", life), m.substeps)
			d.child.parent = d
		}
		script = append(script, m.drawWishes(d, direct)...)
		d.deleted = life < lives-1
		if d.deleted {
			script = append(script, wishOf(id, purge{}))
		}
	}
	m.scripts = append(m.scripts, script)
}

func (m *market) drawDeal(kind, id string, steps []dealStep) *deal {
	d := &deal{n: len(m.deals), kind: kind, id: id, signalledEarly: map[int]bool{}, expired: map[int]bool{}}
	d.steps = m.drawSkips(steps)
	possible := map[stepSort][]hitch{
		callStep:  {refuses, neverUndoes, neverAnswers, neverAnswers, dawdles},
		tellStep:  {refuses, refuses, neverUndoes, panics},
		childStep: {noHitch, panics},
		sleepStep: {noHitch, panics},
		waitStep:  {noHitch},
	}
	inStart := true // the step may begin in the turn of the start, which a panic would reject
	for _, s := range d.steps {
		h := oneOf(m.plan, possible[s.sort]...)
		if s.conditional && m.plan.draw(4) == 0 {
			h = cannotDecide
		}
		if m.plan.draw(3) > 0 || (h == panics || h == cannotDecide) && inStart {
			h = noHitch
		}
		d.hitches = append(d.hitches, h)
		inStart = inStart && s.mayPassAtOnce()
	}
	m.deals = append(m.deals, d)
	m.tracef("deal %d is %s, with the hitches %q and the steps %+v", d.n, d.key(), d.hitches, d.steps)
	return d
}

// drawSkips returns the steps of a plan for one deal. A step that it skips is no point of no return.
func (m *market) drawSkips(plan []dealStep) (steps []dealStep) {
	committed := false
	for _, s := range plan {
		s.skipped = s.conditional && m.plan.draw(2) == 0
		s.insists = committed
		committed = committed || s.permanent && !s.skipped
		steps = append(steps, s)
	}
	return steps
}

// drawWishes draws the commands for a deal and its child.
func (m *market) drawWishes(d *deal, direct bool) []wish {
	command := saga.Start[Deal]{Input: d.input()}
	if direct || m.plan.draw(2) == 0 {
		command.Key = "the same for all"
	}
	start := wishOf(d.id, command)
	start.starts = d

	early, late := drawSignals[Deal](m, d, command.Key, !direct)
	if m.plan.draw(4) == 0 {
		late = append(late, wishOf(d.id, command))
	}
	d.cancelled = m.plan.draw(3) == 0
	d.cancelledEarly = d.cancelled && !direct && m.plan.draw(4) == 0
	if cancel := wishOf(d.id, saga.Cancel[Deal]{Key: command.Key}); d.cancelledEarly {
		early = slices.Insert(early, 0, cancel)
	} else if d.cancelled {
		late = slices.Insert(late, m.plan.draw(len(late)+1), cancel)
	}
	all := slices.Concat(early, []wish{start}, late)
	for i := range all {
		all[i].direct = direct
	}
	if d.child == nil {
		return all
	}
	early, late = drawSignals[Subdeal](m, d.child, "", !direct)
	return slices.Concat(early, all, late)
}

// drawSignals draws the signals before and after the start. Some waits get none.
func drawSignals[S Deal | Subdeal](m *market, d *deal, key string, mayBeEarly bool) (early, late []wish) {
	for _, s := range d.steps {
		if s.sort != waitStep || m.plan.draw(6) == 0 {
			continue
		}
		tip := S(Deal{Price: Price{Tip: 2 + s.index}})
		signal := wishOf(d.id, saga.Signal[S]{Step: s.name(), Key: key, Set: tip, Fields: []string{"Price.Tip"}})
		if mayBeEarly && m.plan.draw(3) == 0 {
			d.signalledEarly[s.index] = true
			early = append(early, signal)
		} else {
			late = append(late, signal)
		}
	}
	return early, late
}

// serveCustomers gives the next commands of some customers. It reports whether any are left.
func (m *market) serveCustomers() (left bool) {
	for i, script := range m.scripts {
		n := min(oneOf(m.plan, 0, 0, 0, 1, 1, 4), len(script))
		for _, x := range script[:n] {
			m.give(x)
		}
		m.scripts[i] = script[n:]
		left = left || n < len(script)
	}
	return left
}

// cancelSleepers cancels some deals that were seen asleep. A drawn cancel seldom comes as late as a sleep
// after a point of no return.
func (m *market) cancelSleepers() {
	sleeps := func(x saga.StepState) bool { return x.Sort == string(sleepStep) && x.Status == saga.Running }
	for _, d := range m.deals {
		if d.n%3 > 0 || d.parent != nil || d.cancelled || d.deleted { // or it might reach the next deal
			continue
		}
		if state := m.sealed.sagaOf(d); state != nil && slices.ContainsFunc(state.Steps, sleeps) {
			m.count("cancels in a sleep", 1)
			d.cancelled = true
			m.give(wishOf(d.id, saga.Cancel[Deal]{}))
		}
	}
}

func (m *market) give(x wish) {
	m.tracef("WISH %v, direct: %v", x.event, x.direct)
	if x.starts != nil {
		x.starts.started = time.Now().Truncate(time.Millisecond) // as the time of a turn
		x.starts.since = time.Now()
	}
	if x.direct {
		m.told = append(m.told, x)
		m.tell(x)
	} else {
		m.r.change(func() { m.log.events = append(m.log.events, x.event) })
	}
}

func (m *market) tell(x wish) {
	m.throughAMember("a command is answered", func(ctx context.Context, j *job) error {
		if err := x.tell(ctx, j.p.program.(*broker).sagas); !errors.Is(err, saga.ErrTooLate) {
			return err
		}
		return nil
	})
}

const wishSource = "wishes"

// wishLog is the source of the commands for which nobody waits.
type wishLog struct {
	r      *pipeline
	events []entity.Event // the lock progress guards it
}

func (*wishLog) Log() string { return wishSource }

func (l *wishLog) Open(_ context.Context, at uint64) (sheaf.Reader[entity.Event], error) {
	return &wishReader{l, int(at)}, nil
}

type wishReader struct {
	log *wishLog
	at  int
}

func (r *wishReader) Read(ctx context.Context, into []entity.Event, _ []uint64) (n int, err error) {
	copied := func() bool {
		n = copy(into, r.log.events[r.at:])
		return n > 0
	}
	if !r.log.r.when(ctx.Done(), copied) {
		return 0, ctx.Err()
	}
	r.at += n
	return n, nil
}

func (*wishReader) Close() error { return nil }
