//go:build slow

package stores_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/keptwork"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/partition/kept"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedTillContinues covers what format 11 has added to stream apps: events and timers that wait for a fix,
// dead letters, an operator's order to drop kept work, a source that stands before a bad record, one that is caught
// up, and an outage. The restart stands for a deploy that mends the faults.
//
// The model is [tillInTheEnd], and the one dead letter.
func TestReleasedTillContinues(t *testing.T) {
	t.Parallel()
	for _, s := range []setting{inMemory, withTables, withJournal} {
		releasetest.Script{
			Name:  "till-" + string(s),
			Since: "v0.9.0",
			Write: func(t *testing.T, dir string) {
				synctest.Test(t, func(t *testing.T) { writeTill(t, dir, s) })
			},
			Continue: func(t *testing.T, dir, _ string) {
				s.afterEachDisaster(t, dir, func(t *testing.T, d disaster, c sheaf.Config) {
					continueTill(t, dir, d, c)
				})
			},
		}.Run(t)
	}
}

const (
	tillRestarts = 20 * time.Second // after a crash, which leaves an outage in the record
	lastSales    = 45 * time.Second // from then on, only the journal keeps anything, if the store has one
	noticesFile  = "notices.json"
)

func tapes() []*tape {
	live := []sale{
		// Two events and a sound timer wait.
		{0, payment{Account: "bad event", Cents: 1, Remind: true}},
		{0, payment{Account: "bad event", Cents: unlucky}},
		{0, payment{Account: "bad event", Cents: tipped}},

		// A timer waits, and an event behind it.
		{0, payment{Account: "bad timer", Cents: 1, Remind: true}},
		{10 * time.Second, payment{Account: "bad timer", Cents: 2}},

		// A dead letter, and an event that an operator drops.
		{10 * time.Second, payment{Account: "refused", Cents: -7}},
		{10 * time.Second, payment{Account: "dropped", Cents: fatal}},

		{lastSales, payment{Account: "last", Cents: unlucky}},
		{lastSales, payment{Account: "last", Cents: 2}},
		{restart, payment{Account: "bad event", Cents: 4}},
		{restart + 10*time.Second, payment{Account: "dropped", Cents: 5}},
	}
	blocked := []sale{
		{0, payment{Account: "blocked", Cents: 1}},
		{0, payment{Account: "blocked", Cents: garbled}},
		{0, payment{Account: "blocked", Cents: 2}},
	}
	return []*tape{{name: "live", sales: live, isLive: true}, {name: "blocked", sales: blocked}}
}

// buyers is enough for a reply from each vnode, which makes its kept work durable in the journal.
const buyers = 12

// tillInTheEnd returns the cents of each notice that the sink has, in the order of each account. A star marks those
// that follow the account's timer.
func tillInTheEnd() map[string]string {
	all := map[string]string{
		"bad event": "1 14 64 64* 68*",
		"bad timer": "1 1* 3*",
		"tips":      "1",
		"dropped":   "5",
		"last":      "13 15",
		"blocked":   "1 1000 1002",
	}
	for n := range buyers {
		all[fmt.Sprint("buyer ", n)] = "1"
	}
	return all
}

func openTill(ctx context.Context, t *testing.T, c sheaf.Config, to *sink[notice]) *tillInstance {
	c.Log = zap.NewNop() // the faults and a restore cause warnings
	in, err := sheaf.Open(ctx, c, tillApp(to))
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	for _, source := range tapes() {
		_, err := in.Attach(ctx, source.name, source)
		must(t, err)
	}
	return in
}

// serveBuyers may be repeated.
func serveBuyers(t *testing.T, in *tillInstance, count int) {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	for n := range count {
		p := payment{Account: fmt.Sprint("buyer ", n), Cents: 1}
		_, err := sheaf.AskOnce[sheaf.Ignored](ctx, in, sheaf.Once{ID: "purchase"}, p)
		must(t, err)
	}
}

// writeTill leaves the store, its backups and the sink's notices in dir.
func writeTill(t *testing.T, dir string, s setting) {
	var to sink[notice]
	c := s.continuedConfig(t, dir)
	ctx, crashed := crashable(t.Context())
	in := openTill(ctx, t, c, &to)
	passUntil(tillRestarts - 5*time.Second)
	releasetest.Crash(in)

	passUntil(tillRestarts)
	in = openTill(ctx, t, c, &to)
	serveBuyers(t, in, 1) // the first request needs an epoch
	passUntil(lastSales - time.Second)
	crashed.Store(s.hasJournal())
	passUntil(lastSales + 2*time.Second)
	serveBuyers(t, in, buyers)
	pass(5 * time.Second) // the sink and the backup catch up
	crashed.Store(true)
	releasetest.Crash(in)
	save(t, filepath.Join(dir, noticesFile), &to)

	dropFatal(t, c.State.Path)
	s.backUpOnce(t, dir)
	wantKeptWorkOfEveryKind(t, fromCrash.copy(t, dir), 1)
	wantKeptWorkOfEveryKind(t, fromBackup.copy(t, dir), 0)
	if s == withTables {
		wantTables(t, openTill(t.Context(), t, s.config(t, fromCrash.copy(t, dir)), new(sink[notice])))
	}
}

// keptIn returns the work that the newest epoch of a store keeps, unless an order is about to drop it.
func keptIn(t *testing.T, store string, selection kept.Selection) (all []*kept.Item) {
	t.Helper()
	must(t, lifecycle.InStore(t.Context(), backend.Local(store), lifecycle.Beside, func(s *lifecycle.Store) error {
		return keptwork.Read(t.Context(), s.Objects, s.Newest, selection, func(x *kept.Item) error {
			all = append(all, x)
			return nil
		})
	}))
	return all
}

// dropFatal gives the order of sheaf drop-pending.
func dropFatal(t *testing.T, store string) {
	selection := kept.Selection{Key: "dropped", HasKey: true, Waiting: true}
	var found keptwork.Found
	for _, x := range keptIn(t, store, selection) {
		found.Add(x)
	}
	ctx := t.Context()
	must(t, lifecycle.InStore(ctx, backend.Local(store), lifecycle.Beside, func(s *lifecycle.Store) error {
		_, err := s.Ledger.Amend(ctx, lifecycle.NewWriter("operator"), s.Newest, func(n, _ *ledger.Record) error {
			_, err := found.Drop(n, selection)
			return err
		})
		return err
	}))
}

// wantKeptWorkOfEveryKind checks that a crashed till has what the script is about, and a number of orders.
func wantKeptWorkOfEveryKind(t *testing.T, store string, orders int) {
	t.Helper()
	all := keptIn(t, store, kept.Selection{})
	for _, want := range []kept.Item{
		{Key: "bad event", Sort: kept.Event, Fault: kept.Panicked},
		{Key: "bad event", Sort: kept.Event, Fault: kept.Untried},
		{Key: "bad event", Sort: kept.Timer, Fault: kept.Untried},
		{Key: "bad timer", Sort: kept.Timer, Fault: kept.Panicked},
		{Key: "bad timer", Sort: kept.Event, Fault: kept.Untried},
		{Key: "refused", Sort: kept.Letter},
	} {
		is := func(x *kept.Item) bool { return x.Key == want.Key && x.Sort == want.Sort && x.Fault == want.Fault }
		if !slices.ContainsFunc(all, is) {
			t.Errorf("%s lacks an item of sort %d with the fault %d", want.Key, want.Sort, want.Fault)
		}
	}

	rec := verifiedStore(t, store)
	live, _ := rec.CutOf("live")
	blocked, _ := rec.CutOf("blocked")
	if len(rec.Kept.Drops) != orders || rec.Outage.Epoch == 0 || live.CaughtUp == 0 || blocked.At != 1 {
		t.Errorf("got the orders %+v, the outage %+v, and the cuts %+v", rec.Kept.Drops, rec.Outage, rec.Cuts)
	}
}

func continueTill(t *testing.T, dir string, d disaster, c sheaf.Config) {
	var to sink[notice]
	load(t, filepath.Join(dir, noticesFile), &to)
	in := openTill(t.Context(), t, c, &to)
	if d == lostDisk { // the continuous backup lacks the order from after the crash
		dropFatal(t, c.State.Path)
	}
	serveBuyers(t, in, buyers)
	pass(time.Minute)

	got := map[string]string{}
	for _, n := range to.all() {
		stars := strings.Repeat("*", n.State.Reminders)
		got[n.Account] = strings.TrimSpace(fmt.Sprint(got[n.Account], " ", n.State.Cents, stars))
	}
	wantSame(t, "the notices", got, tillInTheEnd())

	// Close reports the faults of this run, such as a further try of the event that is dropped.
	err := in.Close(t.Context())
	if _, isReport := errors.AsType[*sheaf.RejectedError](err); !isReport {
		must(t, err)
	}
	left := keptIn(t, c.State.Path, kept.Selection{})
	if len(left) != 1 {
		t.Fatalf("%d items are kept in the end, want only the dead letter", len(left))
	}
	const refused = `{"Account":"refused","Cents":-7,"Remind":false,"Close":false}`
	if event, _ := keptwork.Content(left[0]); string(event) != refused || left[0].Reason != errRefused.Error() {
		t.Errorf("the dead letter has the event %s and the reason %q", event, left[0].Reason)
	}
}
