//go:build slow

package main_test

import (
	"context"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/monitor"
)

type (
	purses struct {
		Purse *Purse
		Clerk *Clerk
	}
	Purse struct{ Coins int }
	Clerk struct{ Moves int }

	move    struct{ From, To string }
	putIn   struct{ Coins int }
	review  struct{}
	inquire struct{}
)

var entries = entity.NewCollection[Purse, entity.Seq, int]("entries")

func (move) Atomic() {}

func (c move) Apply(t *entity.Turn, clerk *Clerk) error {
	if _, err := entity.TellStep(t, c.To, putIn{5}).Wait(); err != nil {
		return err
	}
	clerk.Moves++
	_, err := entity.TellStep(t, c.From, putIn{-5}).Wait()
	return err
}

func (c putIn) Apply(t *entity.Turn, p *Purse) error {
	p.Coins += c.Coins
	entity.Append(t, entries, c.Coins)
	return nil
}

func (review) Apply(t *entity.Turn, _ *Purse) error {
	_, err := entity.CallStep(t, inquire{}).Undo(nil).Wait()
	return err
}

func (inquire) Done(*entity.Turn, *Purse, int, error) {}

// openPurses returns a program that has taken some commands. Each hop between its entities takes an epoch.
func openPurses(t *testing.T, state string, events ...entity.Event) (*grocery, *entity.Instance[purses]) {
	t.Helper()
	noAnswer := func(context.Context, string, inquire) (int, error) {
		return 0, entity.RetryAfter(errors.New("no answer"), 2*time.Hour)
	}
	app := entity.NewApp[purses]("purses", entity.Applies[move](), entity.Applies[putIn](), entity.Applies[review](),
		entity.Calls(noAnswer, entity.CallLimits{}), entries.Part(), entity.History(10, time.Hour))
	app.DeadLetter = func(sheaf.Rejected[entity.Event]) {}
	app.TurnTimeout = 0 // so no command has an early copy, and with a journal no epoch is relayed
	config := sheaf.Config{State: backend.Local(state), Epoch: 20 * time.Millisecond, Retain: 100}
	config.State.VnodeCapacity = 4
	config.State.Journal = true
	in, err := sheaf.Open(t.Context(), config, app)
	must(t, err)
	page := httptest.NewServer(monitor.Handler(in, monitor.Options{States: true}))
	t.Cleanup(func() {
		page.Close()
		must(t, in.Close(context.WithoutCancel(t.Context())))
	})
	p, err := in.Producer(t.Context(), "till")
	must(t, err)
	for _, e := range events {
		_, err := p.Send(t.Context(), e)
		must(t, errors.Join(err, p.Flush(t.Context())))
	}
	return &grocery{t: t, state: state, page: page.URL, run: on(t, state)}, in
}

func TestCommandsShowADraftAndAbortOnlyItsRoot(t *testing.T) {
	t.Parallel()
	g, _ := openPurses(t, filepath.Join(t.TempDir(), "state"),
		entity.Telling("bob", review{}), entity.Telling("1", move{"bob", "ann"}))
	why := g.await("why Purse/ann", `no answer`)
	t.Log(why.out)
	why.matches(t, `^Purse/ann is stuck. A draft of Clerk.move in Clerk/1 has held it for \d+ \w+. `+
		`It waits for its root to decide. The root waits for Purse.putIn in Purse/bob, which is queued behind `+
		`Purse.review. That waits for the call Purse.inquire. Attempt 1 failed: no answer.`,
		`A draft creates one only when it lands`,
		`held for transactions by\n  draft Purse.putIn, id \d+, from Clerk/1.*: \{\}\n`,
		`Its changes count if Clerk.move in Clerk/1 commits`)
	g.await("why Clerk/1").matches(t, `It decides once its steps have ended`)
	g.await("why Purse/bob").matches(t, `queued Purse.putIn.*\n    It belongs to Clerk.move in Clerk/1.`)

	g.await("pending --list", `queued Purse.putIn .*role participant`, `holding Clerk.move .*role root: `)
	g.run("pending --only draft --list").matches(t,
		`^draft Purse.putIn in Purse/ann, id \d+, .*role draft, transaction move, root Clerk/1: \{\}\n$`)
	g.run("get --readable Purse/ann").matches(t, `"Role":"draft","Root":"Clerk/1"`, `not Coins`, `not "row"`)
	g.run("export --kind Purse").matches(t, `^$`)

	for _, order := range []string{"fail-pending", "drop-pending", "abort-pending"} {
		g.run(order+g.item("Purse/ann", `"draft"`)).want(t, 1, "is a draft", `move in entity "Clerk/1"`)
	}
	g.run("abort-pending --wait 1m"+g.item("Clerk/1", `"holding"`)).matches(t, "whole transaction is rolled back")
	g.await("pending --key Purse/ann", "nothing is pending")
}

func TestEpochWithHalfATransactionIsShownWholeAndGoesOnElsewhere(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	g, in := openPurses(t, filepath.Join(dir, "state"))
	must(t, entity.Tell(t.Context(), in, "1", move{"bob", "ann"}))
	must(t, in.Flush(t.Context()))

	// The landings have been in flight a few epochs ago.
	epoch, isFound := in.Status().Epoch+1, false
	for ; !isFound; isFound = strings.Contains(g.run(fmt.Sprint("pending --list --epoch ", epoch)).out, "role draft") {
		if epoch--; epoch == 0 {
			t.Fatal("no epoch has a draft")
		}
	}
	at := fmt.Sprint(" --epoch ", epoch)
	g.run("pending --list"+at).matches(t, `holding Clerk.move .*role committed`, `step a landing .*role landing`)
	g.run("export"+at).matches(t, `"Coins":5`, `"Coins":-5`, `"Moves":1`, `"row":1,"value":-5`)
	g.run("export --kind Purse"+at).matches(t, `"ann".*"Coins":5`, `"bob".*"Coins":-5`)
	g.run("export --collection entries"+at).matches(t, `^(.*"_row":1,"_value":-?5.*\n){2}$`)
	g.run("get --readable Purse/ann"+at).matches(t, `"Coins":5`, `"Role":"committed"`)

	file, imported := filepath.Join(dir, "raw"), filepath.Join(dir, "imported")
	must(t, os.WriteFile(file, []byte(g.run("export --raw"+at).want(t, 0).out), 0o600))
	stopped := &grocery{t: t, run: on(t, imported)}
	stopped.run("import --from "+file).want(t, 0)
	for _, item := range []string{`"holding"`, `"landing"`} {
		stopped.run("fail-pending"+stopped.item("Clerk/1", item)).want(t, 1, `has committed in entity "Clerk/1"`)
	}
	forked := filepath.Join(dir, "forked")
	g.run("fork --to "+forked+at).want(t, 0)

	for _, state := range []string{imported, forked} {
		next, _ := openPurses(t, state)
		next.await("pending", "nothing is pending")
		next.run("export --collection entries").matches(t, `^(.*"_row":1,"_value":-?5.*\n){2}$`)
		next.await("why Purse/ann").matches(t, `command putIn, from Clerk/1`, `"Coins":5`)
	}
}
