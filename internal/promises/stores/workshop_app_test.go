//go:build slow

package stores_test

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// The app of the workshop. Stores hold the names of these types, of their fields and of the steps.
type (
	workshop struct {
		Bench  *Bench
		Repair *Repair
	}

	// Bench has a line for each command that has ended without an error.
	Bench struct{ Log []string }

	// Repair is a saga that fits a part on the Bench with its id, sleeps, and perhaps polishes.
	Repair struct {
		Saga   saga.State
		Part   string // without one, the fitting is skipped
		Dries  time.Duration
		Polish bool
	}

	// fetch is the call to the supplier.
	fetch struct{ Part string }

	buy      struct{ Rounds [][]string } // fetches the parts of each round at once
	delegate struct {
		To  string
		Buy buy
	}
	rest    struct{ For time.Duration }
	engrave struct{}              // remembers its minute, and then fetches
	rent    struct{}              // sleeps, and compensates if that is interrupted
	halt    struct{}              // interrupts
	peek    struct{}              // passes the queue
	fit     struct{ Part string } // has a step, and no reply
	jot     struct{ Text string } // has no step
	forward struct{ To string }   // sends a jot, and another by a timer
	planOil struct{}              // begins the schedule of oil
	moveOil struct{}              // makes it daily, once two runs are overdue
	oil     struct{}
)

const oilEvery = 10 * time.Second

var errHalted = errors.New("the work is halted")

// thisMinute differs between the runs of a method, unlike the time of the turn.
func thisMinute() int { return int(sinceBegin().Minutes()) }

// logf adds a line, and returns it as the reply.
func (b *Bench) logf(format string, args ...any) string {
	line := fmt.Sprintf(format, args...)
	b.Log = append(b.Log, line)
	return line
}

func (c fetch) Done(_ *entity.Turn, b *Bench, _ string, _ error) {
	b.logf("the call for %s has lost its command", c.Part)
}

func (c buy) Answer(t *entity.Turn, b *Bench) (string, error) {
	var got []string
	for _, parts := range c.Rounds {
		var steps []entity.Step[string]
		for _, part := range parts {
			steps = append(steps, entity.CallStep(t, fetch{part}).Undo(nil))
		}
		for _, step := range steps {
			part, err := step.Wait()
			if err != nil {
				return "", err
			}
			got = append(got, part)
		}
	}
	return b.logf("bought %s", strings.Join(got, ", ")), nil
}

func (c delegate) Answer(t *entity.Turn, b *Bench) (string, error) {
	// The last round begins with a result and a refusal in the store.
	if _, err := entity.TellStep(t, c.To, jot{"warned"}).Stays().Wait(); err != nil {
		return "", err
	}
	if _, err := entity.TellStep(t, c.To, jot{}).Stays().Wait(); !errors.Is(err, errRefused) {
		return b.logf("an empty jot got %v", err), nil
	}
	reply, err := entity.AskStep(t, c.To, c.Buy).Stays().Wait()
	return b.logf("%s %s", c.To, reply), err
}

func (c rest) Answer(t *entity.Turn, b *Bench) (string, error) {
	began := t.Now().UTC().Minute()
	err := t.Sleep(c.For)
	return b.logf("rested from minute %d to %d", began, thisMinute()), err
}

func (engrave) Answer(t *entity.Turn, b *Bench) (string, error) {
	began := entity.Remember(t, fmt.Sprint("minute ", thisMinute()))
	plate, err := entity.CallStep(t, fetch{"plate"}).Stays().Wait()
	return b.logf("engraved %s on %s", began, plate), err
}

func (rent) Answer(t *entity.Turn, b *Bench) (string, error) {
	if err := t.Sleep(time.Hour); err != nil {
		entity.CallStep(t, fetch{"deposit"}).Stays()
		return "", err
	}
	return b.logf("rented"), nil
}

func (halt) Passes() {}

func (halt) Answer(t *entity.Turn, _ *Bench) (string, error) {
	return fmt.Sprint("halted: ", t.Abort(errHalted)), nil
}

func (peek) Passes() {}

func (peek) Answer(_ *entity.Turn, b *Bench) (string, error) {
	return fmt.Sprint(len(b.Log), " lines"), nil
}

func (c fit) Apply(t *entity.Turn, b *Bench) error {
	part, err := entity.CallStep(t, fetch(c)).Stays().Wait()
	b.logf("fitted %s", part)
	return err
}

func (c jot) Apply(_ *entity.Turn, b *Bench) error {
	if c.Text == "" {
		return errRefused
	}
	b.logf("%s in minute %d", c.Text, thisMinute())
	return nil
}

func (c forward) Answer(t *entity.Turn, b *Bench) (string, error) {
	entity.Send(t, c.To, jot{"sent"})
	entity.SendAfter(t, 5*time.Second, c.To, jot{"timed"})
	return b.logf("forwarded"), nil
}

func (planOil) Answer(t *entity.Turn, b *Bench) (string, error) {
	return b.logf("planned"), entity.Repeat(t, "oil", entity.Schedule{Every: oilEvery, CatchUp: 10}, oil{})
}

func (moveOil) Answer(t *entity.Turn, b *Bench) (string, error) {
	if err := t.Sleep(2 * oilEvery); err != nil {
		return "", err
	}
	return b.logf("moved"), entity.Repeat(t, "oil", entity.Schedule{Cron: "@daily", Zone: "UTC", CatchUp: 10}, oil{})
}

func (oil) Apply(t *entity.Turn, b *Bench) error {
	return fit{fmt.Sprint("oil ", len(b.Log))}.Apply(t, b)
}

func repairs() entity.Part {
	jots := func(text string) func(Repair) entity.Event {
		return func(r Repair) entity.Event { return entity.Telling(r.Saga.ID, jot{text}) }
	}
	fits := func(r Repair) entity.Event { return entity.Telling(r.Saga.ID, fit{r.Part}) }
	return saga.New(24*time.Hour,
		saga.If(func(r Repair) bool { return r.Part != "" }, saga.Tell("fit", fits, jots("removed"))),
		saga.Sleep("dry", func(r Repair) time.Duration { return r.Dries }),
		saga.If(func(r Repair) bool { return r.Polish }, saga.Tell("polish", jots("polished"), nil)))
}

func workshopApp(outside *supplier) sheaf.App[string, entity.Event, entity.State[workshop]] {
	app := entity.NewApp[workshop]("workshop",
		entity.Answers[buy](), entity.Answers[delegate](), entity.Answers[rest](),
		entity.Answers[engrave](), entity.Answers[rent](), entity.Answers[halt](), entity.Answers[peek](),
		entity.Answers[forward](), entity.Answers[planOil](), entity.Answers[moveOil](),
		entity.Applies[fit](), entity.Applies[jot](), entity.Applies[oil](),
		entity.Calls(outside.serve, entity.CallLimits{Timeout: 2 * time.Minute}), // no try ends before the crash
		repairs())
	app.Errors = append(app.Errors, errRefused, errHalted)
	app.IdleAfter = time.Second // the producer of its inlet goes away
	return app
}
