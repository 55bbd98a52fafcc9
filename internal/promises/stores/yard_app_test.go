//go:build slow

package stores_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/saga"
)

// The app of the yard has the kinds of the workshop, and some commands of the workshop and of the depot.
// Stores hold the names of these types, of their fields and of the steps.
type (
	// reserve is a call to the supplier under an id of the program.
	reserve struct{ Part string }

	// These leave timers, schedules and plain calls.
	setAlarms struct{}              // sets two timers and a schedule
	phone     struct{ Part string } // makes a call with a method Done
	promise   struct{ Part string } // the same; in the frozen stores its request has named the id

	// These panic until the restart, which stands for a deploy that mends them.
	crack     struct{}
	crackHeld struct{} // after its step
	crackLate struct{} // after its Until

	// These wait for a state.
	meet  struct{ Part string } // times out at a fixed date, and then fetches
	crawl struct {              // waits for a line
		After  string
		Number int // a review runs only one of several equal commands
	}

	glance struct{} // passes a holder, but waits for a review

	// These have steps with an Undo.
	rig    struct{ Name, Waits string } // borrows, fetches and reserves, and is then refused by the gate
	gamble struct{}                     // gives a call up, which leaves that in doubt
	race   struct{}                     // has a loser that succeeds too

	// These are the commands of sagas, which try them again until the gate has opened.
	erect     struct{} // its loan is taken back after each try
	erectKept struct{} // has a step that stays, and so keeps its steps for the next try
	erectAnew struct{} // remembers a new value in each try

	lend     struct{} // adds a line
	giveBack struct{} // removes that

	// relay sends the commands that have no caller.
	relay struct{ What string }

	// consign is always refused, and its method Refused is for another kind than its sender's.
	consign struct{ Crates int }
	// mendedConsign has that method for its sender.
	mendedConsign struct{ Crates int }
)

const (
	meetingTime = 30 * time.Second // since the begin of the script

	// So many wait for each of two lines. All the older ones look again after each of the others, which is
	// more than an entity may do in one epoch.
	crawlers = 200
)

func (c reserve) Done(_ *entity.Turn, b *Bench, part string, _ error) { b.logf("reserved %s", part) }

func (setAlarms) Answer(t *entity.Turn, _ *Bench) (string, error) {
	entity.SendAfter(t, dueSoon, t.ID(), jot{"soon"})
	entity.SendAfter(t, dueLate, t.ID(), jot{"late"})
	return "set", entity.Repeat(t, "rounds", entity.Schedule{Cron: "15 * * * *", Zone: "UTC"}, jot{"round"})
}

func (c phone) Answer(t *entity.Turn, _ *Bench) (string, error) {
	entity.Call(t, transcribe(c))
	return "phoned", nil
}

func (c promise) Answer(t *entity.Turn, _ *Bench) (string, error) {
	entity.Call(t, reserve(c))
	return "promised", nil
}

func panicUntilRestart() {
	if sinceBegin() < restart {
		panic("cracked")
	}
}

func (crack) Apply(_ *entity.Turn, b *Bench) error {
	panicUntilRestart()
	b.logf("mended")
	return nil
}

func (crackHeld) Apply(t *entity.Turn, b *Bench) error {
	part, err := entity.CallStep(t, fetch{"stocked glue"}).Stays().Wait()
	panicUntilRestart()
	b.logf("mended with %s", part)
	return err
}

func (crackLate) Apply(t *entity.Turn, b *Bench) error {
	if err := t.Until(b.hasLine("go"), time.Hour); err != nil {
		return err
	}
	panicUntilRestart()
	b.logf("mended")
	return nil
}

func (c meet) Answer(t *entity.Turn, b *Bench) (string, error) {
	date := time.Now().Add(meetingTime - sinceBegin())
	if err := t.UntilDate(false, date); !errors.Is(err, entity.ErrTimeout) {
		return "", err
	}
	part, err := entity.CallStep(t, fetch(c)).Stays().Wait()
	return b.logf("met with %s", part), err
}

func (c crawl) Apply(t *entity.Turn, b *Bench) error {
	if err := t.Until(b.hasLine(c.After), time.Hour); err != nil {
		return err
	}
	b.logf("crawled")
	return nil
}

func (glance) Passes() {}

func (glance) Apply(_ *entity.Turn, b *Bench) error {
	b.logf("glanced")
	return nil
}

func (lend) Apply(_ *entity.Turn, b *Bench) error {
	b.logf("lent")
	return nil
}

func (giveBack) Apply(_ *entity.Turn, b *Bench) error {
	if n := len(b.Log); n > 0 && b.Log[n-1] == "lent" {
		b.Log = b.Log[:n-1]
	} else {
		b.logf("got back what it has not lent")
	}
	return nil
}

// takeLoan is a step that leaves a line in a bench until it is taken back.
func takeLoan(t *entity.Turn, lender string) error {
	_, err := entity.TellStep(t, lender, lend{}).Undo(func() { entity.TellStep(t, lender, giveBack{}) }).Wait()
	return err
}

func goThrough(t *entity.Turn, gate string) error {
	_, err := entity.TellStep(t, gate, enter{}).Stays().Wait()
	return err
}

// Answer hangs in the calls of its undoings. If it Waits for a part, it hangs before these have begun.
func (c rig) Answer(t *entity.Turn, b *Bench) (string, error) {
	if err := takeLoan(t, "lender of "+c.Name); err != nil {
		return "", err
	}
	var rope entity.Step[string]
	rope = entity.CallStep(t, fetch{"stocked rope of " + c.Name}).Undo(func() {
		part, _ := rope.Wait()
		entity.CallStep(t, fetch{"return of " + part})
	})
	crane := entity.CallStep(t, reserve{"stocked crane of " + c.Name}).
		Undo(func() { entity.CallStep(t, reserve{"no crane of " + c.Name}) })
	_, ropeErr := rope.Wait()
	_, craneErr := crane.Wait()
	if err := errors.Join(ropeErr, craneErr); err != nil {
		return "", err
	}
	if c.Waits != "" {
		if _, err := entity.CallStep(t, reserve{c.Waits}).Undo(nil).Wait(); err != nil {
			return "", err
		}
	}
	if goThrough(t, "wall") != nil {
		return "", errHalted
	}
	return b.logf("rigged"), nil
}

func (gamble) Answer(t *entity.Turn, b *Bench) (string, error) {
	undo := func() { entity.CallStep(t, fetch{"refund of the stake"}) }
	_, err := entity.CallStep(t, fetch{"stake"}).Undo(undo).Within(5 * time.Second).Wait()
	return b.logf("timed out: %t", errors.Is(err, entity.ErrTimeout)), nil
}

func (race) Answer(t *entity.Turn, b *Bench) (string, error) {
	bid := func(to string) entity.Step[string] {
		undo := func() { entity.CallStep(t, fetch{"withdrawal of a bid"}) }
		return entity.AskStep(t, to, promise{"stocked bid of " + to}).Undo(undo)
	}
	_, reply, err := entity.First(bid("left"), bid("right"))
	return b.logf("one has %s", reply), err
}

func (erect) Apply(t *entity.Turn, b *Bench) error {
	if err := takeLoan(t, "lender of the saga"); err != nil {
		return err
	}
	b.logf("erected")
	return goThrough(t, "gate")
}

func (erectKept) Apply(t *entity.Turn, b *Bench) error {
	undo := func() { entity.CallStep(t, reserve{"stocked no mast"}) }
	part, err := entity.CallStep(t, reserve{"stocked mast"}).Undo(undo).Wait()
	if err != nil {
		return err
	}
	if _, err := entity.TellStep(t, "lender of the mast", lend{}).Stays().Wait(); err != nil {
		return err
	}
	b.logf("erected %s", part)
	return goThrough(t, "gate")
}

// slotsStay says that nothing takes the call of erectAnew back.
type slotsStay bool

// The parts of erectAnew end with the time of their try.
const (
	slotTaken = "stocked slot "
	slotFreed = "stocked no slot "
)

func (erectAnew) Apply(t *entity.Turn, b *Bench) error {
	slot := entity.Remember(t, sinceBegin().String())
	undo := func() { entity.CallStep(t, reserve{slotFreed + slot}) }
	taken := entity.CallStep(t, reserve{slotTaken + slot}).Undo(undo)
	if entity.Use[slotsStay](t) {
		taken.Stays()
	}
	if _, err := taken.Wait(); err != nil {
		return err
	}
	b.logf("erected")
	return goThrough(t, "gate")
}

func (consign) Apply(*entity.Turn, *Bench) error { return errRefused }

func (consign) Refused(*entity.Turn, *Repair, error) {}

func (mendedConsign) Apply(*entity.Turn, *Bench) error { return errRefused }

func (c mendedConsign) Refused(_ *entity.Turn, b *Bench, err error) {
	b.logf("%d crates are back, refused: %t", c.Crates, errors.Is(err, errRefused))
}

// consignments returns the command consign, which the deploy at the restart mends.
func consignments() entity.Part {
	if sinceBegin() < restart {
		return entity.Applies[consign]()
	}
	type consign struct{ mendedConsign }
	return entity.Applies[consign]()
}

func (c relay) Answer(t *entity.Turn, b *Bench) (string, error) {
	switch c.What {
	case "cracks":
		entity.Send(t, "stuck", crack{})
		entity.Send(t, "stuck", jot{"behind"})
		entity.Send(t, "stuck holder", crackHeld{})
		entity.Send(t, "stalled", crackLate{})
		entity.Send(t, "stalled", jot{"go"})
	case "crawlers":
		for _, line := range []string{"end", "go"} {
			for n := range crawlers {
				entity.Send(t, "reviews", crawl{line, n})
			}
		}
	case "review":
		entity.Send(t, "reviews", jot{"go"})
		entity.Send(t, "reviews", glance{})
		entity.Send(t, "reviews", jot{"queued"})
	case "consignment":
		entity.Send(t, "wall", consign{3})
	case "consignment, and leave":
		entity.Send(t, "wall", consign{4})
		t.Delete()
	case "newer features":
		sendNewerFeatures(t)
	default:
		return "", fmt.Errorf("nothing to relay for %q", c.What)
	}
	return b.logf("relayed"), nil
}

// sendNewerFeatures sends commands that need a level above 7, and one behind them.
func sendNewerFeatures(t *entity.Turn) {
	entity.Send(t, "steps", fit{"hinge"})
	entity.Send(t, "steps", jot{"behind"})
	entity.Send(t, "until", crackLate{})
	entity.Send(t, "undo", erect{})
}

// erections are sagas whose first step has no compensation, so they retry the second for ever.
func erections() entity.Part {
	signs := func(r Repair) entity.Event { return entity.Telling(r.Saga.ID, jot{"signed"}) }
	erects := func(r Repair) entity.Event {
		switch r.Part {
		case "kept":
			return entity.Telling(r.Saga.ID, erectKept{})
		case "anew":
			return entity.Telling(r.Saga.ID, erectAnew{})
		}
		return entity.Telling(r.Saga.ID, erect{})
	}
	return saga.New(24*time.Hour, saga.Tell("sign", signs, nil), saga.Tell("erect", erects, nil))
}

func yardApp(outside *supplier, stays slotsStay) sheaf.App[string, entity.Event, entity.State[workshop]] {
	book := func(ctx context.Context, id string, c reserve) (string, error) {
		return outside.serve(ctx, id, fetch(c))
	}
	write := func(ctx context.Context, id string, c transcribe) (string, error) {
		if c.Part == "stocked late word" {
			<-time.After(5 * time.Second) // its entity has a holder by then
		}
		return outside.serve(ctx, id, fetch(c))
	}
	limits := entity.CallLimits{Timeout: 3 * time.Minute} // no try ends before the crash
	app := entity.NewApp[workshop]("yard",
		entity.DetailedHistory(20, 24*time.Hour),
		entity.Answers[setAlarms](), entity.Answers[phone](), entity.Answers[promise](), entity.Answers[meet](),
		entity.Answers[rig](), entity.Answers[gamble](), entity.Answers[race](), entity.Answers[relay](),
		entity.Answers[buy](), entity.Answers[delegate](), entity.Answers[flood](), entity.Answers[expect](),
		entity.Applies[crack](), entity.Applies[crackHeld](), entity.Applies[crackLate](), entity.Applies[crawl](),
		entity.Applies[erect](), entity.Applies[erectKept](), entity.Applies[erectAnew](),
		entity.Applies[glance](), entity.Applies[lend](), entity.Applies[giveBack](),
		entity.Applies[jot](), entity.Applies[fit](), entity.Applies[enter](),
		entity.Calls(outside.serve, limits), entity.Calls(book, limits), entity.Calls(write, limits),
		consignments(), erections(), entity.Provide(stays))
	app.Errors = append(app.Errors, errRefused, errHalted)
	return app
}
