//go:build slow

package bed_test

import (
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// A venture is a method whose author has given each step an Undo, and has thought no further. It never looks
// at what an error means. Each has an agent and a vault of its own, both with its name.

type (
	// Agent runs a venture.
	Agent struct {
		Works    []deed // that its commits count on
		Done     bool
		Due      time.Time // the end of its wait
		WasEarly bool      // that has timed out before it
	}
	// Vault counts the nuggets that it has got and given back, by their names.
	Vault struct{ In, Out map[string]int }
	// Tour is a saga that runs two ventures.
	Tour struct {
		Saga          saga.State
		First, Second string
		Insists       bool // it cannot do without the second
	}

	// deed is an effect: a nugget in the vault, a payment at the bank, or the venture of another agent.
	deed struct {
		Name    string
		Payment uuid.UUID
		IsAgent bool
	}
)

// venturePlan is the program of a venture.
type venturePlan struct {
	Parts   [][]duty
	Refuses bool // at the end of its last part
	Waits   bool // its second part begins with a date that moves
}

// duty is one piece of a part.
type duty struct {
	Sort     string
	Name     string
	Within   time.Duration
	Ignores  bool // the method goes on after its error
	Thorough bool // its undoing reads the outcome, and waits for its own step
}

var errThoughtBetter = errors.New("it has thought better of it")

type (
	venture     struct{}
	venturePart struct{ N int }
)

func (venture) Apply(t *entity.Turn, a *Agent) error       { return runPart(t, a, 0) }
func (c venturePart) Apply(t *entity.Turn, a *Agent) error { return runPart(t, a, c.N) }

// Failed takes the earlier parts back, with steps that are simply sent.
func (venturePart) Failed(t *entity.Turn, a *Agent, _ error) { _ = revert{}.Apply(t, a) }

func runPart(t *entity.Turn, a *Agent, n int) error {
	o := entity.Use[*office](t)
	plan := o.plans[t.ID()]
	if n == 1 && plan.Waits {
		// The deadline of a step that waits for this agent is ErrTimeout too, but has another text.
		if err := t.UntilDate(false, a.Due); err.Error() != entity.ErrTimeout.Error() {
			return err
		}
		o.count("ventures: dates", 1)
		a.WasEarly = a.WasEarly || t.Now().Before(a.Due)
	}
	for _, d := range plan.Parts[n] {
		done, err := d.perform(t, o)
		if err != nil && d.Sort == "bare payment" {
			return entity.Keep(err) // after a plain error, Sheaf would ask the bank again for ever
		}
		if err != nil && !d.Ignores {
			return err
		}
		a.Works = append(a.Works, done...)
	}

	switch {
	case n+1 < len(plan.Parts):
		if plan.Waits && n == 0 {
			a.Due = t.Now().Add(1000 * time.Hour)
			entity.SendAfter(t, time.Second, t.ID(), moveDue{time.Second})
			entity.SendAfter(t, 2*time.Second, t.ID(), moveDue{time.Second})
		}
		return entity.ContinueApply(t, venturePart{n + 1})
	case plan.Refuses:
		return errThoughtBetter
	}
	a.Done = true
	return nil
}

// attempt is a step with the work that it does.
type attempt struct {
	entity.Step[struct{}]
	deed
}

// perform returns the works on which the method counts afterwards.
func (d duty) perform(t *entity.Turn, o *office) ([]deed, error) {
	switch d.Sort {
	case "nap":
		return nil, t.Sleep(time.Second)
	case "unawaited":
		return []deed{d.start(t, o, "nugget", d.Name).deed}, nil
	case "nuggets in a map":
		var all []attempt
		for name := range map[string]bool{d.Name + "a": true, d.Name + "b": true, d.Name + "c": true} {
			all = append(all, d.start(t, o, "nugget", name))
		}
		return awaitAll(all...)
	case "same id": // the second call may find the deed of the first
		x := d.start(t, o, d.Sort, d.Name)
		if done, err := awaitAll(x); err == nil {
			return done, nil
		}
		again := entity.CallStep(t, debitCard{Work: x.deed, Sort: d.Sort}).Stays()
		return awaitAll(d.withUndo(t, o, attempt{again, x.deed}))
	case "race of nuggets":
		return race(d.start(t, o, "nugget", d.Name+"a"), d.start(t, o, "nugget", d.Name+"b"))
	case "race of payments":
		return race(d.start(t, o, "slow payment", d.Name+"a"), d.start(t, o, "payment", d.Name+"b"))
	case "race with an agent":
		return race(d.start(t, o, "agent", d.Name), d.start(t, o, "payment", d.Name+"b"))
	}
	return awaitAll(d.start(t, o, d.Sort, d.Name))
}

// awaitAll returns the works that have succeeded, and the last error.
func awaitAll(all ...attempt) (done []deed, failure error) {
	for _, x := range all {
		if _, err := x.Wait(); err != nil {
			failure = err
		} else {
			done = append(done, x.deed)
		}
	}
	return done, failure
}

func race(rivals ...attempt) ([]deed, error) {
	winner, _, err := entity.First(rivals[0].Step, rivals[1].Step)
	if err != nil {
		return nil, err
	}
	return []deed{rivals[winner].deed}, nil
}

// start starts a step of some sort.
func (d duty) start(t *entity.Turn, o *office, sort, name string) attempt {
	x := attempt{deed: deed{Name: name}}
	switch sort {
	case "nugget", "lasting nugget", "refused nugget", "shut nugget":
		x.Step = entity.TellStep(t, t.ID(), nugget{Name: name, Sort: sort}).Stays()
	case "agent":
		x.IsAgent = true
		x.Step = entity.TellStep(t, name, venture{})
	default:
		x.Payment = entity.Remember(t, uuid.New())
		x.Step = entity.CallStep(t, debitCard{Work: x.deed, Sort: sort}).Stays()
	}

	if sort == "slow payment" || sort == "bare payment" || sort == "same id" {
		x.Within(time.Second)
	} else if d.Within > 0 {
		x.Within(d.Within)
	}
	if sort == "lasting nugget" || sort == "bare payment" {
		return x
	}
	return d.withUndo(t, o, x)
}

func (d duty) withUndo(t *entity.Turn, o *office, x attempt) attempt {
	x.Undo(func() {
		if !d.Thorough {
			x.takeBack(t)
			return
		}
		_, err := x.Wait()
		if err != nil && !errors.Is(err, entity.ErrInDoubt) {
			o.trace.failf("%s is taken back after an error without doubt: %v", x.Name, err)
		}
		if err == nil && d.Sort == "race of nuggets" {
			o.count("ventures: losers taken back", 1)
		}
		_, _ = x.takeBack(t).Wait()
	})
	return x
}

func (w deed) takeBack(t *entity.Turn) entity.Step[struct{}] {
	switch {
	case w.IsAgent:
		return entity.TellStep(t, w.Name, revert{}).Stays()
	case w.Payment != uuid.Nil:
		return entity.CallStep(t, voidDebit{Work: w}).Stays()
	}
	return entity.TellStep(t, t.ID(), nugget{Name: w.Name, Sort: "back"}).Stays()
}

// revert takes back what an agent has committed.
type revert struct{}

func (revert) Apply(t *entity.Turn, a *Agent) error {
	for _, w := range a.Works {
		w.takeBack(t)
	}
	a.Works = nil
	a.Done = false
	return nil
}

// moveDue moves the end of a wait.
type moveDue struct{ In time.Duration }

func (c moveDue) Apply(t *entity.Turn, a *Agent) error {
	a.Due = t.Now().Add(c.In)
	return nil
}

// stopAgent aborts.
type stopAgent struct{}

func (stopAgent) Passes() {}

func (stopAgent) Answer(t *entity.Turn, _ *Agent) (bool, error) { return t.Abort(errStopped), nil }

type nugget struct{ Name, Sort string }

func (c nugget) Apply(t *entity.Turn, v *Vault) error {
	o := entity.Use[*office](t)
	if c.Sort == "refused nugget" || c.Sort == "shut nugget" && o.sinceFirst(c.Name) < troubleLasts {
		return fmt.Errorf("the vault refuses %s", c.Name)
	}
	if v.In == nil {
		v.In, v.Out = map[string]int{}, map[string]int{}
	}
	if c.Sort == "back" {
		v.Out[c.Name]++
	} else {
		v.In[c.Name]++
	}
	return nil
}

// The requests to the bank.
type (
	debitCard struct {
		entity.Returns[struct{}]
		Work deed
		Sort string
	}
	voidDebit struct {
		entity.Returns[struct{}]
		Work deed
	}
)
