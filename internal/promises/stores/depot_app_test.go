//go:build slow

package stores_test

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

// The app of the depot has the kinds of the workshop, and some of its commands. Stores hold the names
// of these types, of their fields, of the collections and of the steps.
type (
	// crate is a row.
	crate struct {
		Number int
		Label  string // long, so that few rows fill a page
	}

	stow  struct{ First, Last int } // adds these crates to all collections
	clean struct{ Before int }      // trims the crates before a number, and deletes each tenth
	scrap struct{}                  // deletes the entity with its rows

	// expect is postponed until a line begins with a text.
	expect struct {
		Text  string
		Limit time.Duration
	}
	procure struct { // fetches a part, and continues with receive
		Part  string
		Limit time.Duration
	}
	receive struct{ Limit time.Duration } // is postponed, and cleans up after its time-out
	quote   struct{ Part string }         // continues with buy

	flood   struct{ To string }   // sends a long queue of jots
	hurry   struct{}              // has a call with a deadline
	compete struct{}              // takes the first of two steps
	lease   struct{ Part string } // sleeps, and compensates by fetching the part if it is aborted
	scrub   struct{}              // aborts
	mail    struct{}              // has a call that any kind could make
	dictate struct{}              // makes a call that reports
	install struct{}              // has two effects, and then a step that the gate may refuse
	enter   struct{}              // is refused until a line begins with "opened"

	courier struct {
		entity.Returns[string]
		Part string
	}
	transcribe struct{ Part string }
)

var (
	arrivals = entity.NewCollection[Bench, entity.Seq, crate]("arrivals")
	byName   = entity.NewCollection[Bench, string, crate]("byName")
	byDepth  = entity.NewCollection[Bench, int64, crate]("byDepth") // has negative keys
)

// longQueue is the number of commands that each sender queues behind the holder.
const longQueue = 150

func crateOf(n int) crate { return crate{n, strings.Repeat(nameOfCrate(n), 25)} }

func nameOfCrate(n int) string { return fmt.Sprintf("crate %04d", n) }

func (b *Bench) hasLine(prefix string) bool {
	return slices.ContainsFunc(b.Log, func(line string) bool { return strings.HasPrefix(line, prefix) })
}

func (c stow) Answer(t *entity.Turn, _ *Bench) (string, error) {
	for n := c.First; n <= c.Last; n++ {
		entity.Append(t, arrivals, crateOf(n))
		byName.Put(t, nameOfCrate(n), crateOf(n))
		byDepth.Put(t, int64(-n), crateOf(n))
	}
	return fmt.Sprint(arrivals.Len(t), " crates"), nil
}

func (c clean) Answer(t *entity.Turn, _ *Bench) (string, error) {
	last := arrivals.Len(t)
	arrivals.Trim(t, entity.Seq(c.Before))
	byName.Trim(t, nameOfCrate(c.Before))
	for n := 1; n <= last; n++ {
		if n < c.Before || n%10 == 0 {
			arrivals.Delete(t, entity.Seq(n))
			byName.Delete(t, nameOfCrate(n))
			byDepth.Delete(t, int64(-n))
		}
	}
	return fmt.Sprint(arrivals.Len(t), " crates"), nil
}

func (scrap) Answer(t *entity.Turn, _ *Bench) (string, error) {
	t.Delete()
	return "scrapped", nil
}

func (c expect) Answer(t *entity.Turn, b *Bench) (string, error) {
	if err := t.Until(b.hasLine(c.Text), c.Limit); errors.Is(err, entity.ErrTimeout) {
		return b.logf("no %s by minute %d", c.Text, thisMinute()), nil
	}
	return b.logf("saw %s within %v", c.Text, c.Limit), nil
}

func (c procure) Answer(t *entity.Turn, b *Bench) (string, error) {
	part, err := entity.CallStep(t, fetch{c.Part}).Stays().Wait()
	if err != nil {
		return "", err
	}
	b.logf("ordered %s", part)
	return entity.Continue(t, receive{c.Limit})
}

func (c receive) Answer(t *entity.Turn, b *Bench) (string, error) {
	if err := t.Until(b.hasLine("arrived"), c.Limit); err != nil {
		return "", errHalted
	}
	return b.logf("received"), nil
}

func (receive) Failed(_ *entity.Turn, b *Bench, _ error) {
	b.logf("expired in minute %d", thisMinute())
}

func (buy) Failed(*entity.Turn, *Bench, error) {}

func (c quote) Answer(t *entity.Turn, b *Bench) (string, error) {
	b.logf("quoted")
	return entity.Continue(t, buyOne(c.Part))
}

func (c flood) Answer(t *entity.Turn, _ *Bench) (string, error) {
	for n := range longQueue {
		entity.Send(t, c.To, jot{fmt.Sprint("sent ", n)})
	}
	return "flooded", nil
}

func (hurry) Answer(t *entity.Turn, b *Bench) (string, error) {
	_, err := entity.CallStep(t, fetch{"express"}).Stays().Within(dueSoon).Wait()
	return b.logf("timed out: %t", errors.Is(err, entity.ErrTimeout)), nil
}

func (compete) Answer(t *entity.Turn, b *Bench) (string, error) {
	slow := entity.AskStep(t, "loses", rest{dueLate}).Stays()
	quick := entity.AskStep(t, "wins", rest{dueSoon}).Stays()
	winner, reply, err := entity.First(slow, quick)
	return b.logf("step %d %s", winner, reply), err
}

func (c lease) Answer(t *entity.Turn, b *Bench) (string, error) {
	if err := t.Sleep(time.Hour); err == nil {
		return b.logf("leased"), nil
	}
	entity.CallStep(t, fetch(c)).Stays() // an abort spares it, since nothing waits for it
	return b.logf("returned %s, aborted: true", strings.ToUpper(c.Part)), nil
}

func (scrub) Passes() {}

func (scrub) Answer(t *entity.Turn, _ *Bench) (string, error) {
	return fmt.Sprint("aborted: ", t.Abort(errHalted)), nil
}

func (mail) Answer(t *entity.Turn, b *Bench) (string, error) {
	part, err := entity.CallStep(t, courier{Part: "letter"}).Stays().Wait()
	return b.logf("mailed %s", part), err
}

func (dictate) Answer(t *entity.Turn, _ *Bench) (string, error) {
	entity.Call(t, transcribe{"memo"})
	return "dictating", nil
}

func (transcribe) Done(_ *entity.Turn, b *Bench, text string, _ error) { b.logf("wrote %s", text) }

func (install) Apply(t *entity.Turn, b *Bench) error {
	part, err := entity.CallStep(t, fetch{"stocked valve"}).Stays().Wait()
	if err != nil {
		return err
	}
	if _, err := entity.TellStep(t, "stock", jot{"taken"}).Stays().Wait(); err != nil {
		return err
	}
	_, err = entity.TellStep(t, "gate", enter{}).Stays().Wait()
	b.logf("installed %s", part)
	return err
}

func (enter) Apply(_ *entity.Turn, b *Bench) error {
	if !b.hasLine("opened") {
		return errRefused
	}
	b.logf("entered")
	return nil
}

// installations are sagas whose first step has no compensation, so they retry the second for ever.
func installations() entity.Part {
	signs := func(r Repair) entity.Event { return entity.Telling(r.Saga.ID, jot{"signed"}) }
	installs := func(r Repair) entity.Event { return entity.Telling(r.Saga.ID, install{}) }
	return saga.New(24*time.Hour, saga.Tell("sign", signs, nil), saga.Tell("install", installs, nil))
}

func depotApp(outside *supplier) sheaf.App[string, entity.Event, entity.State[workshop]] {
	deliver := func(ctx context.Context, id string, c courier) (string, error) {
		return outside.serve(ctx, id, fetch{c.Part})
	}
	draft := func(ctx context.Context, id string, c transcribe) (string, error) {
		if err := entity.Report(ctx, jot{"drafted"}); err != nil {
			return "", err
		}
		return outside.serve(ctx, id, fetch(c))
	}
	limits := entity.CallLimits{Timeout: 2 * time.Minute} // no try ends before the crash
	app := entity.NewApp[workshop]("depot",
		arrivals.Part(), byName.Part(), byDepth.Part(),
		entity.Answers[stow](), entity.Answers[clean](), entity.Answers[scrap](),
		entity.Answers[expect](), entity.Answers[procure](), entity.Answers[receive](), entity.Answers[quote](),
		entity.Answers[buy](), entity.Answers[rest](), entity.Answers[flood](), entity.Answers[peek](),
		entity.Answers[hurry](), entity.Answers[compete](), entity.Answers[lease](), entity.Answers[scrub](),
		entity.Answers[mail](), entity.Answers[dictate](),
		entity.Applies[jot](), entity.Applies[install](), entity.Applies[enter](),
		entity.Calls(outside.serve, limits), entity.Calls(deliver, limits), entity.Calls(draft, limits),
		installations())
	app.Errors = append(app.Errors, errRefused, errHalted)
	return app
}
