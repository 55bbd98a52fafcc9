//go:build slow

package stores_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// The app of the market has the kinds of the workshop, some commands of the other apps with these kinds, and the
// transactions of market_deals_test.go. Stores hold the names of these types and of their fields.
type (
	// launch gives a deal to its desk, after it has gone through some other benches.
	launch struct {
		Deal   deal
		Hops   int
		AsStep bool // or else the deal has no caller
	}

	purchase struct{ Deal deal }        // charges a card, and voids that by its id if the deal fails
	insist   struct{}                   // returns the error of a call that stays, and is in doubt
	dispute  struct{}                   // the same, and the service then refuses; the restart mends the method
	repent   struct{}                   // has two undoings, and the gate refuses the one that runs first
	consult  struct{ Ask, Tell string } // has neither Undo nor Stays: one step only reads, and one is the last
	blunder  struct{}                   // lacks the Stays of a step until the restart
	attend   struct{}                   // has a step that waits for a signal
	screen   struct{ Part string }      // has a further step since version 2

	// poll is a call that never succeeds, and cheque one whose service refuses from the second attempt on.
	poll   struct{ Part string }
	cheque struct{ Part string }

	// attendee is the visit of a presence.
	attendee struct{ Name string }
)

// secondVersion is when version 2 of the market starts, after an outage.
const secondVersion = time.Minute

var errNotReady = errors.New("the service is not ready")

// deskOf returns the bench that is the root of a deal.
func deskOf(name string) string { return "desk of " + name }

func (c launch) Apply(t *entity.Turn, b *Bench) error {
	switch {
	case c.Hops > 0:
		c.Hops--
		entity.Send(t, fmt.Sprint("hop ", c.Hops, " of ", c.Deal.Name), c)
		t.Delete()
	case c.AsStep:
		reply, err := entity.AskStep(t, deskOf(c.Deal.Name), c.Deal).Stays().Wait()
		b.logf("got %q, halted: %t", reply, errors.Is(err, errHalted))
	default:
		entity.Send(t, deskOf(c.Deal.Name), c.Deal)
		t.Delete()
	}
	return nil
}

func (c purchase) Answer(t *entity.Turn, _ *Bench) (string, error) {
	void := func() { entity.CallStep(t, fetch{"void of " + t.CallID()}) }
	if _, err := entity.CallStep(t, fetch{"stocked charge"}).Undo(void).Wait(); err != nil {
		return "", err
	}
	return entity.AskStep(t, deskOf(c.Deal.Name), c.Deal).Stays().Wait()
}

func (insist) Answer(t *entity.Turn, b *Bench) (string, error) {
	part, err := entity.CallStep(t, fetch{"payout"}).Stays().Within(5 * time.Second).Wait()
	if err != nil {
		return "", err
	}
	return b.logf("paid %s", part), nil
}

func (dispute) Answer(t *entity.Turn, b *Bench) (string, error) {
	_, err := entity.CallStep(t, cheque{"cheque"}).Stays().Wait()
	if sinceBegin() < restart {
		return "", err
	}
	return b.logf("in doubt: %t", errors.Is(err, entity.ErrInDoubt)), nil
}

func (repent) Answer(t *entity.Turn, _ *Bench) (string, error) {
	// Both undoings go to the gate, whose lines so have their order.
	last := func() { entity.TellStep(t, "gate", jot{"undone last"}) }
	first := func() { entity.TellStep(t, "gate", enter{}) }
	for _, undo := range []func(){last, first} {
		if _, err := entity.TellStep(t, "gate", lend{}).Undo(undo).Wait(); err != nil {
			return "", err
		}
	}
	return "", errHalted
}

func (c consult) Answer(t *entity.Turn, b *Bench) (string, error) {
	lines, err := entity.AskStep(t, c.Ask, tally{}).Wait()
	if err != nil {
		return "", err
	}
	if _, err := entity.TellStep(t, c.Tell, jot{"told"}).Wait(); err != nil {
		return "", err
	}
	return b.logf("consulted %d lines", lines), nil
}

func (blunder) Answer(t *entity.Turn, b *Bench) (string, error) {
	if _, err := entity.TellStep(t, "lender", lend{}).Stays().Wait(); err != nil { // so the fault keeps the hold
		return "", err
	}
	loan := entity.TellStep(t, "lender", lend{})
	if sinceBegin() >= restart {
		loan.Stays()
	}
	if _, err := loan.Wait(); err != nil {
		return "", err
	}
	if err := t.Sleep(time.Second); err != nil { // so the loan is not the last step
		return "", err
	}
	return b.logf("borrowed"), nil
}

func (attend) Answer(t *entity.Turn, b *Bench) (string, error) {
	reply, err := entity.AskStep(t, "attended", expect{"news", time.Hour}).Stays().Wait()
	return b.logf("heard: %s", reply), err
}

func (c screen) Answer(t *entity.Turn, b *Bench) (string, error) {
	isScreened := sinceBegin() >= secondVersion && t.BeganSince(2)
	if isScreened {
		if _, err := entity.CallStep(t, fetch{"stocked screening of " + c.Part}).Undo(nil).Wait(); err != nil {
			return "", err
		}
	}
	part, err := entity.CallStep(t, fetch(c)).Stays().Wait()
	return b.logf("got %s, screened: %t", part, isScreened), err
}

func (c poll) Done(_ *entity.Turn, b *Bench, _ string, _ error) {
	b.logf("the call %s has an outcome", c.Part)
}

func (c cheque) Done(_ *entity.Turn, b *Bench, _ string, _ error) {
	b.logf("the call for %s has lost its command", c.Part)
}

func (v attendee) Join(t *entity.Turn, b *Bench) error {
	entries.Put(t, t.Presence(), entry{Text: v.Name})
	b.logf("%s came", v.Name)
	return nil
}

func (v attendee) Leave(t *entity.Turn, b *Bench) {
	came, _ := entries.Get(t, t.Presence())
	entries.Delete(t, t.Presence())
	b.logf("%s left as %s in minute %d", v.Name, came.Text, thisMinute())
}

func marketCalls(outside *supplier) []entity.Part {
	transfer := func(ctx context.Context, id string, c remit) (string, error) {
		return outside.serve(ctx, id, fetch(c))
	}
	ask := func(_ context.Context, id string, c poll) (string, error) {
		outside.tried(id, c.Part)
		return "", entity.RetryAfter(errNotReady, time.Hour)
	}
	cash := func(ctx context.Context, id string, c cheque) (string, error) {
		outside.tried(id, c.Part)
		if entity.Try(ctx) == 1 {
			return "", errNotReady
		}
		return "", entity.Final(errRefused)
	}
	draft := func(ctx context.Context, id string, c transcribe) (string, error) {
		if err := entity.Report(ctx, jot{"drafted"}); err != nil {
			return "", err
		}
		return outside.serve(ctx, id, fetch(c))
	}
	limits := entity.CallLimits{Timeout: 3 * time.Minute} // no attempt ends before the crash
	onWorkers := entity.CallLimits{Heartbeat: 3 * time.Minute, PerMember: new(2)}
	return []entity.Part{
		entity.Calls(outside.serve, limits), entity.Calls(transfer, limits), entity.Calls(ask, limits),
		entity.Calls(cash, limits), entity.Calls(draft, onWorkers),
	}
}

func marketApp(outside *supplier, readers *sink[string]) sheaf.App[string, entity.Event, entity.State[workshop]] {
	app := entity.NewApp[workshop]("market", append(marketCalls(outside),
		entries.Part(), entity.Joins[attendee](),
		entity.Answers[deal](), entity.Applies[deal](), entity.Applies[leg](), entity.Applies[launch](),
		entity.Answers[audit](), entity.Answers[tally](), entity.Answers[arm](), entity.Applies[ring](),
		entity.Answers[purchase](), entity.Answers[insist](), entity.Answers[dispute](), entity.Answers[repent](),
		entity.Answers[consult](), entity.Answers[blunder](), entity.Answers[attend](), entity.Answers[screen](),
		entity.Answers[buy](), entity.Answers[expect](), entity.Answers[dictate](), entity.Answers[forward](),
		entity.Applies[jot](), entity.Applies[enter](), entity.Applies[lend]())...)
	app.Errors = append(app.Errors, errRefused, errHalted)
	app.Outputs = append(app.Outputs, gazette.To(readers))
	app.Version = 1
	if sinceBegin() >= secondVersion {
		app.Version = 2
	}
	return app
}
