//go:build slow

package stores_test

import (
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// The transactions of the market. Stores hold the names of these types and of their fields, and the twists.
type (
	// deal books its name in some benches.
	deal struct {
		Name   string
		Legs   []leg
		After  string // the line of its own bench for which it waits first, if any
		AtOnce bool   // or else one after another
	}

	// leg adds a line to a participant, and makes a call by which the supplier learns of the commit.
	leg struct {
		Deal  string // set by the root
		To    string
		Next  string // a further participant, for which this one has a step of its own
		Twist twist
	}

	// remit is that call.
	remit struct{ Part string }

	audit struct{ Benches []string } // only reads, so its drafts share their entities
	tally struct{}                   // counts the lines

	// arm leaves a timer and a call, which a leg may end.
	arm  struct{ Delay time.Duration }
	ring struct{ At time.Time } // logs what has become of the zone

	// entry is a row.
	entry struct {
		Text  string
		At    time.Time
		Timer entity.Timer
		Call  string
	}
)

// twist is what a leg does besides.
type twist string

const (
	refuses  twist = "refuses"  // and so does the deal
	declines twist = "declines" // it is refused, and the deal goes on
	cracks   twist = "cracks"   // it panics until the restart
	dawdles  twist = "dawdles"  // its turn holds the epoch up
	deletes  twist = "deletes"
	adorns   twist = "adorns"  // it has each effect that adds something
	disarms  twist = "disarms" // it ends what arm has left
)

const dawdling = 4 * time.Second

var (
	entries = entity.NewCollection[Bench, string, entry]("entries")
	gazette = sheaf.NewOutput[string]("gazette")
)

// winterMorning is a time with a named zone.
func winterMorning() time.Time {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		panic(err)
	}
	return time.Date(2000, time.January, 15, 9, 0, 0, 0, berlin)
}

// inSummer returns a time half a year later. Its offset changes only if the time has kept its zone.
func inSummer(at time.Time) string { return at.AddDate(0, 6, 0).Format("15:04 -07:00") }

func dealOf(name string, legs ...leg) deal { return deal{Name: name, Legs: legs} }

// via is the name of a deal in the step of a participant.
func via(deal, participant string) string { return deal + " via " + participant }

// remitted is the part that the supplier gets for a deal from a bench.
func remitted(deal, bench string) string { return deal + " at " + bench }

func (deal) Atomic() {}

func (c deal) Answer(t *entity.Turn, b *Bench) (string, error) {
	if c.After != "" {
		if err := t.Until(b.hasLine(c.After), time.Hour); err != nil {
			return "", err
		}
	}
	start := func(l leg) entity.Step[struct{}] {
		l.Deal = c.Name
		return entity.TellStep(t, l.To, l)
	}
	var steps []entity.Step[struct{}]
	if c.AtOnce {
		for _, l := range c.Legs {
			steps = append(steps, start(l))
		}
	}
	for i, l := range c.Legs {
		if !c.AtOnce {
			steps = append(steps, start(l))
		}
		if _, err := steps[i].Wait(); err != nil && !errors.Is(err, errRefused) {
			return "", err
		}
	}
	return b.logf("closed %s", c.Name), nil
}

func (c deal) Apply(t *entity.Turn, b *Bench) error {
	_, err := c.Answer(t, b)
	return err
}

func (c leg) Apply(t *entity.Turn, b *Bench) error {
	if c.Next != "" {
		if _, err := entity.TellStep(t, c.Next, leg{Deal: via(c.Deal, c.To)}).Wait(); err != nil {
			return err
		}
	}
	b.logf("booked %s", c.Deal)
	entity.Call(t, remit{remitted(c.Deal, t.ID())})

	switch c.Twist {
	case refuses:
		return errHalted
	case declines:
		return errRefused
	case cracks:
		panicUntilRestart()
	case dawdles:
		pass(dawdling)
	case deletes:
		t.Delete()
	case adorns:
		return c.adorn(t)
	case disarms:
		disarm(t, b)
	}
	return nil
}

func (c leg) adorn(t *entity.Turn) error {
	entries.Put(t, c.Deal, entry{Text: "adorned", At: winterMorning()})
	entity.Emit(t, gazette, remitted(c.Deal, t.ID()))
	entity.Send(t, "witness", leg{Deal: c.Deal})
	entity.SendAfter(t, dueLate-sinceBegin(), t.ID(), ring{winterMorning()})
	return entity.Repeat(t, "rounds", entity.Schedule{Cron: "15 * * * *", Zone: "UTC"}, jot{"round"})
}

func (remit) Done(*entity.Turn, *Bench, string, error) {}

func (c arm) Answer(t *entity.Turn, _ *Bench) (string, error) {
	armed := entry{Text: "armed", At: winterMorning()}
	armed.Timer = entity.SendAfter(t, c.Delay, t.ID(), ring{winterMorning()})
	entity.Call(t, poll{"cancelled by " + t.ID()})
	armed.Call = t.CallID()
	entries.Put(t, "arm", armed)
	return "armed", nil
}

func disarm(t *entity.Turn, b *Bench) {
	armed, _ := entries.Get(t, "arm")
	entries.Delete(t, "arm")
	timerEnds := t.Cancel(armed.Timer)
	callEnds := t.CancelCall(armed.Call)
	b.logf("disarmed %s: %t, %t", inSummer(armed.At), timerEnds, callEnds)
}

func (c ring) Apply(_ *entity.Turn, b *Bench) error {
	b.logf("rang %s", inSummer(c.At))
	return nil
}

func (audit) Atomic() {}

func (c audit) Answer(t *entity.Turn, _ *Bench) (string, error) {
	var lines []int
	for _, id := range c.Benches {
		n, err := entity.AskStep(t, id, tally{}).Wait()
		if err != nil {
			return "", err
		}
		lines = append(lines, n)
	}
	return fmt.Sprint("audited ", lines), nil
}

func (tally) Answer(_ *entity.Turn, b *Bench) (int, error) { return len(b.Log), nil }
