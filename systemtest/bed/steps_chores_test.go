//go:build slow

package bed_test

import (
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// A chore is what comes to a wallet by another way than a command with a caller: a timer, a schedule,
// the outcome of a call, a refusal, or the command of another entity. It may fall due during a hold,
// and must leave its line once.

func choreParts() []entity.Part {
	return []entity.Part{
		entity.Applies[arm](), entity.Applies[bounce](), entity.Applies[round](), entity.Applies[countOff](),
		entity.Applies[numberedLine](), entity.Applies[retire](), entity.Applies[bequest](),
	}
}

// sharedWallets is the number of wallets that all quests and chores use.
const sharedWallets = 5

func (f *fair) drawWallet() string { return fmt.Sprint("w", f.plan.draw(sharedWallets)) }

// drawChores adds them to the log, among its quests.
func (f *fair) drawChores() {
	for n := range 1 + f.plan.draw(3) {
		name := fmt.Sprint("chore", n)
		f.log.add(entity.Telling(f.drawWallet(), arm{name, time.Duration(f.plan.draw(3000)) * time.Millisecond}))
		f.chores = append(f.chores, "timer of "+name, "melted dust of "+name, "bounced "+name)
		for run := range roundsOfSchedule {
			f.chores = append(f.chores, fmt.Sprint("round ", run, " of ", name))
		}
	}
	if f.plan.draw(2) == 0 {
		f.log.add(entity.Telling(f.drawWallet(), countOff{To: f.drawWallet()}))
		for n := range countedLines {
			f.chores = append(f.chores, fmt.Sprint("number ", n+1))
		}
	}
	if f.plan.draw(4) == 0 {
		f.log.add(entity.Telling("1", saga.Start[Outing]{}))
		f.chores = append(f.chores, "comeback")
	}
	if f.plan.draw(25) == 0 {
		f.addFlood()
	}
}

// arm sets a timer, makes a call, sends a command that is refused, and begins a schedule.
type arm struct {
	Name  string
	Delay time.Duration
}

func (c arm) Apply(t *entity.Turn, w *Wallet) error {
	w.write(Line{Name: "armed " + c.Name})
	entity.SendAfter(t, c.Delay, t.ID(), deposit{Name: "timer of " + c.Name})
	entity.Call(t, meltDown{Coin: "dust of " + c.Name, Writes: true})
	entity.Send(t, vault, bounce{c.Name})
	return entity.Repeat(t, c.Name, entity.Schedule{Every: c.Delay + 200*time.Millisecond}, round{c.Name})
}

type bounce struct{ Name string }

func (bounce) Apply(*entity.Turn, *Wallet) error { return errRefused }

func (c bounce) Refused(_ *entity.Turn, w *Wallet, _ error) { w.write(Line{Name: "bounced " + c.Name}) }

const roundsOfSchedule = 2

// round is the run of a schedule, with a step.
type round struct{ Name string }

func (c round) Apply(t *entity.Turn, w *Wallet) error {
	due, _ := t.Due()
	if first := entity.Remember(t, due.UnixMilli()); first != due.UnixMilli() || due.IsZero() {
		entity.Use[release](t).f.trace.failf("the round of %s was due at %d, and now at %v", c.Name, first, due)
	}
	_ = t.Sleep(100 * time.Millisecond) // an interruption only shortens it

	run := 0
	for _, l := range w.Lines {
		if l.Name == fmt.Sprint("round ", run, " of ", c.Name) {
			run++
		}
	}
	w.write(Line{Name: fmt.Sprint("round ", run, " of ", c.Name)})
	if run+1 == roundsOfSchedule {
		t.StopRepeat(c.Name)
	}
	return nil
}

const countedLines = 6

// countOff sends numbered commands, one by one. They must keep their order, also if one panics.
type countOff struct {
	To string
	N  int
}

func (c countOff) Apply(t *entity.Turn, _ *Wallet) error {
	c.N++
	entity.Send(t, c.To, numberedLine{N: c.N, Writes: true})
	if c.N < countedLines {
		entity.SendAfter(t, 300*time.Millisecond, t.ID(), c)
	}
	return nil
}

type numberedLine struct {
	N      int
	Writes bool
}

func (c numberedLine) Apply(t *entity.Turn, w *Wallet) error {
	f, name := entity.Use[release](t).f, fmt.Sprint("number ", c.N)
	if c.Writes && f.glitches(panicGlitch, name) {
		panic("the bug in the queue")
	}
	if c.N <= w.Heard || c.N > w.Heard+1 && !f.isTampered() {
		f.trace.failf("wallet %s has got %s after %d", t.ID(), name, w.Heard)
	}
	w.Heard = c.N
	if c.Writes {
		w.write(Line{Name: name})
	}
	return nil
}

// The flood is a source that goes on feeding a held wallet.
const (
	floodWallet = "flooded"
	floodDrops  = 4000
	floodMost   = 20 // items in its state
)

func (f *fair) addFlood() {
	f.count("floods", 1)
	nap := hop{Name: "flood.1", Takes: true, Rounds: [][]leg{{{Sort: sleepLeg, Time: 20 * time.Second}}}}
	f.log.add(entity.Telling(floodWallet, nap))
	for f.flooded < floodDrops {
		f.flooded++
		f.log.add(entity.Telling(floodWallet, numberedLine{N: f.flooded}))
	}
}

// retire deletes a wallet, whose lines go to the vault.
type retire struct{}

func (retire) Apply(t *entity.Turn, w *Wallet) error {
	entity.Send(t, vault, bequest{w.Lines})
	t.Delete()
	return nil
}

type bequest struct{ Lines []Line }

func (c bequest) Apply(_ *entity.Turn, w *Wallet) error {
	w.Lines = append(w.Lines, c.Lines...)
	return nil
}

// Outing is a saga whose second step fails. The compensation of the first has a step, and is refused
// after it the first time.
type Outing struct{ Saga saga.State }

func outingSteps() []saga.Step[Outing] {
	tell := func(c hop) func(Outing) entity.Event {
		return func(Outing) entity.Event { return entity.Telling("host", c) }
	}
	nap := hop{Name: "outing", Rounds: [][]leg{{{Sort: sleepLeg, Time: time.Second}}}}
	comeback := hop{Name: "comeback", Rounds: [][]leg{{{Sort: knockLeg, At: "door"}}}}
	return []saga.Step[Outing]{
		saga.Tell("leave", tell(nap), tell(comeback)),
		saga.Tell("arrive", tell(hop{Name: "arrival", Refuses: true}), nil),
	}
}

// knock opens at its second try.
type knock struct{}

// shut is its reply to the first.
const shut = "shut"

func (knock) Answer(t *entity.Turn, w *Wallet) (string, error) {
	w.Turns++
	if w.Turns == 1 {
		return shut, nil
	}
	entity.Use[release](t).f.count("compensations that began anew", 1)
	return "open", nil
}
