package items

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/steps"
)

func TestDrawnMovesKeepTheRulesAndTheOrderOfAPlainModel(t *testing.T) {
	t.Parallel()
	seen := map[Place]bool{}
	for seed := range uint64(200) {
		d := drawer{Rand: rand.New(rand.NewPCG(seed, 0)), list: listOf(false), now: 1000}
		for turn := range 80 {
			d.move()
			if d.list.IsBusy() {
				d.list.Tend()
				d.model.tend()
			}
			if err := d.list.Check(); err != nil {
				t.Fatalf("seed %d, turn %d: %v", seed, turn, err)
			}
			if got, want := d.describe(); !slices.Equal(got, want) {
				t.Fatalf("seed %d, turn %d:\n got %v\nwant %v", seed, turn, got, want)
			}
			for _, e := range d.model.entries {
				seen[e.place] = true
			}
		}
	}
	drawn := []Place{Timer, Call, Next, Stuck, Behind, Queued, Passing, Holder, Request, Resting, Woken, Review}
	for _, place := range drawn {
		if !seen[place] {
			t.Errorf("no item has come to place %d", place)
		}
	}
}

// drawer makes each move on a list and on a model. Its times are few, so that many are equal.
type drawer struct {
	*rand.Rand
	list  *List
	model model
	now   int64
	made  int64 // counts the items
}

type described struct {
	name  string
	place Place
	at    int64
}

func (d *drawer) describe() (got, want []described) {
	for _, x := range d.list.All() {
		name := x.Name()
		if x.IsReview() {
			name = "the review"
		}
		got = append(got, described{name, x.Place(), x.Due()})
	}
	for _, e := range d.model.entries {
		want = append(want, described{e.name, e.place, e.at})
	}
	return got, want
}

func (d *drawer) moment() Moment {
	return Moment{Now: d.now, App: time.UnixMilli(d.now), Follows: true}
}
func (d *drawer) soon() int64 { return d.now + 1000*d.Int64N(3) }

func (d *drawer) newEntry() *entry {
	d.made++
	return &entry{name: strconv.FormatInt(d.made, 10)}
}

func (d *drawer) move() {
	d.now += 1000 * d.Int64N(2)
	switch n := d.IntN(10); {
	case n < 1:
		d.ask()
	case n < 5:
		d.arrive()
	case d.list.Len() == 0:
	case n < 7:
		d.order(d.IntN(d.list.Len()))
	case d.list.IsHeld():
		d.runHolder()
	default:
		d.runFirst()
	}
}

// ask adds a timer or a call.
func (d *drawer) ask() {
	e := d.newEntry()
	if at := d.soon(); d.IntN(3) > 0 {
		d.list.Add(NewTimer(uint64(d.made), at, testKey, e.name, nil))
		d.model.put(e, Timer, at, last)
		return
	}
	d.list.Add(NewCall(e.name, e.name, nil, d.now))
	d.model.put(e, Call, withoutTime, last)
}

func (d *drawer) arrive() {
	l, m, e := d.list, &d.model, d.newEntry()
	e.line = fmt.Sprint("Sender/", d.IntN(3))
	wait := pending.Wait{Sender: e.line}
	x := NewCommand(e.line, testKey, e.name, nil, &pending.Head{Wait: wait.Encode()}, d.now)
	switch n := d.IntN(4); {
	case l.IsBusy() && n == 0:
		l.EnqueuePasser(x, d.moment())
		m.put(e, Passing, d.now, last)
	case l.IsBusy():
		l.Enqueue(x, d.moment())
		m.put(e, Queued, d.now, last)
	case l.HasLine(e.line):
		l.LineUp(x)
		m.put(e, Behind, afterThat, last)
	case n == 0:
		l.Defer(x)
		m.put(e, Next, atOnce, last)
	case n == 1:
		l.Park(x, Setback{Reason: "it panicked", Now: d.now})
		m.put(e, Stuck, d.now+2000, last)
	case n == 2:
		l.HoldAtOnce(x)
		m.put(e, Holder, atOnce, first)
	default:
		wait.Course = pending.Course{Ticket: uint64(d.made), Since: d.now, Deadline: d.soon()}
		l.Postpone(x, &Postponement{Wait: wait, Now: d.now})
		m.postpone(e, d.made, wait.Course.Deadline)
	}
}

// order is an operator's for the item at an index.
func (d *drawer) order(i int) {
	l, m, e := d.list, &d.model, d.model.entries[i]
	switch e.place {
	case Resting:
		l.Wake(i)
		m.put(e, Woken, atOnce, last)
	case Stuck, Timer:
		l.Hasten(i)
		m.put(e, e.place, atOnce, last)
	case Behind:
		l.At(i).EditHead(func(h *pending.Head) { h.Failure = &errkind.Error{Text: "failed"} })
		l.Fail(i)
		m.put(e, Next, atOnce, first)
	case Passing:
		l.StopPassing(i)
		e.place = Queued
	case Call:
		l.DeferOutcome(i, &pending.Head{Form: pending.Result}, d.moment())
		e.line = "call " + e.name
		m.put(e, Next, d.now, last)
	case Next, Queued, Woken:
		l.TurnAway(i)
		m.end(e)
	}
}

func (d *drawer) runHolder() {
	l, m := d.list, &d.model
	holder := l.Take(l.Holder())
	if d.IntN(2) == 0 {
		l.Release(d.moment())
		m.end(m.in(Holder, Request)...)
		return
	}
	at, step := d.soon(), d.newEntry()
	l.Plan(holder, at)
	m.put(m.in(Holder)[0], Holder, at, last)
	l.AddStep(&steps.Step{Name: step.name, To: "Other/1", Running: true})
	m.put(step, Request, withoutTime, last)
}

func (d *drawer) runFirst() {
	l, m, e := d.list, &d.model, d.model.entries[0]
	isNew := e.place == Timer || e.place == Queued || e.place == Passing
	if e.place == Timer {
		e.line = testKey
	}
	switch {
	case e.at >= firstResting || e.place == Review:
	case isNew && len(m.lineOf(e.line)) > 0:
		l.FallInLine(0, d.now)
		m.put(e, Behind, afterThat, last)
	case (e.place == Timer || e.place == Queued) && d.IntN(3) == 0:
		l.Park(l.Take(0), Setback{Reason: "it panicked", Now: d.now})
		m.put(e, Stuck, d.now+2000, last)
	default:
		l.End(0)
		m.end(e)
	}
}
