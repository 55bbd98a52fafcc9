//go:build slow

package stores_test

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/entities/agenda"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/steer"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/saga"
)

// TestReleasedDepotContinues covers what format 9 has added: collections, a queue in pages, postponed
// commands and later parts, a saga's kept steps, and steps that are stopped. Each store has a
// continuous backup, which is restored and continued too.
func TestReleasedDepotContinues(t *testing.T) {
	t.Parallel()
	for _, s := range []setting{inMemory, withTables, onDisk} {
		releasetest.Script{
			Name:  "depot-" + string(s),
			Since: "v0.7.0",
			Write: func(t *testing.T, dir string) {
				synctest.Test(t, func(t *testing.T) { writeDepot(t, dir, s) })
			},
			Continue: func(t *testing.T, dir, _ string) {
				atRestart(t, "crash", func(t *testing.T) { continueCrashedDepot(t, dir, s) })
				atRestart(t, "lost disk", func(t *testing.T) { continueLostDepot(t, dir, s) })
				atRestart(t, "earlier time", func(t *testing.T) { restoreEarlyDepot(t, dir) })
			},
		}.Run(t)
	}
}

// atRestart runs a subtest in a bubble, at the time of the restart.
func atRestart(t *testing.T, name string, run func(*testing.T)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			passUntil(restart)
			run(t)
		})
	})
}

// The crates of "Bench/hall": the first process stows them, and the second adds to them twice.
const (
	earlyCrates  = 200
	sealedCrates = 260
	lastCrates   = 300
	firstKept    = 41 // the second process trims those before it

	secondStart = 5 * time.Second
)

// earlyDepotErrands are those of the first process, which closes.
func earlyDepotErrands() []errand {
	return []errand{
		{"stow", entity.Asking("hall", stow{1, earlyCrates}), "200 crates"},
		{"stow a few", entity.Asking("shed", stow{1, 2}), "2 crates"},
		{"stow scrap", entity.Asking("scrapped", stow{1, 100}), "100 crates"},
	}
}

// sealedDepotErrands are in the epochs of each store.
func sealedDepotErrands() []errand {
	return []errand{
		{"stow more", entity.Asking("hall", stow{earlyCrates + 1, sealedCrates}), "260 crates"},
		{"clean", entity.Asking("hall", clean{firstKept}), "198 crates"},
		{"scrap", entity.Asking("scrapped", scrap{}), "scrapped"},
		{"stow anew", entity.Asking("scrapped", stow{1, 3}), "3 crates"},

		{"hold", entity.Asking("queue", buyOne("bolt")), "bought BOLT"},
		{"flood", entity.Asking("sender", flood{"queue"}), "flooded"},

		{"expect", entity.Asking("expects", expect{"news", time.Hour}), "saw news within 1h0m0s"},
		{"expect too", entity.Asking("expects", expect{"news", dueLate}), "saw news within 20m0s"},
		{"expect soon", entity.Asking("waits", expect{"rain", dueSoon}), "no rain by minute 10"},
		{"expect late", entity.Asking("waits", expect{"snow", dueLate}), "no snow by minute 20"},
		{"procure", entity.Asking("receives", procure{"stocked pipe", time.Hour}), "received"},
		{"procure in vain", entity.Asking("expires", procure{"stocked hose", dueLate}), ""},
		{"quote", entity.Asking("quotes", quote{"gear"}), "bought GEAR"},

		{"hurry", entity.Asking("hurries", hurry{}), "timed out: true"},
		{"compete", entity.Asking("competes", compete{}), "step 1 rested from minute 0 to 10"},
		{"lease", entity.Asking("aborted", lease{"key"}), "returned KEY, aborted: true"},
		{"abort", entity.Asking("aborted", scrub{}), "aborted: true"},
		{"lease too", entity.Asking("ordered off", lease{"card"}), "returned CARD, aborted: true"},
		{"mail", entity.Asking("mails", mail{}), "mailed LETTER"},
		{"dictate", entity.Asking("dictates", dictate{}), "dictating"},
	}
}

// lastDepotErrands are only in the journal, if the store has one.
func lastDepotErrands() []errand {
	return []errand{
		{"last expect", entity.Asking("expects", expect{"news", 2 * time.Hour}), "saw news within 2h0m0s"},
		{"peek", entity.Asking("expects", peek{}), "0 lines"}, // its reply makes the wait durable
		{"last stow", entity.Asking("hall", stow{sealedCrates + 1, lastCrates}), "238 crates"},
	}
}

// depotInTheEnd returns the lines of each bench, and the statuses of the saga and its steps.
func depotInTheEnd() map[string]string {
	queue := []string{"bought BOLT"}
	for _, word := range []string{"sent", "poured"} {
		for n := range longQueue {
			queue = append(queue, fmt.Sprint(word, " ", n, " in minute 10"))
		}
	}
	return map[string]string{
		"Bench/hall":     "",
		"Bench/shed":     "",
		"Bench/scrapped": "",
		"Bench/queue":    strings.Join(queue, "; "),

		"Bench/expects":  "news in minute 10; saw news within 1h0m0s; saw news within 20m0s; saw news within 2h0m0s",
		"Bench/waits":    "no rain by minute 10; no snow by minute 20",
		"Bench/receives": "ordered STOCKED PIPE; arrived in minute 10; received",
		"Bench/expires":  "ordered STOCKED HOSE; expired in minute 20",
		"Bench/quotes":   "quoted; bought GEAR",

		"Bench/hurries":     "timed out: true",
		"Bench/competes":    "step 1 rested from minute 0 to 10",
		"Bench/wins":        "rested from minute 0 to 10",
		"Bench/aborted":     "returned KEY, aborted: true",
		"Bench/ordered off": "returned CARD, aborted: true",
		"Bench/mails":       "mailed LETTER",
		"Bench/dictates":    "drafted in minute 0; drafted in minute 10; wrote MEMO",

		"Repair/installs": "done: done done",
		"Bench/installs":  "signed in minute 0; installed STOCKED VALVE",
		"Bench/stock":     "taken in minute 0",
		"Bench/gate":      "opened in minute 10; entered",
	}
}

func openDepot(ctx context.Context, t *testing.T, c sheaf.Config, outside *supplier) foreman {
	in, err := sheaf.Open(ctx, c, depotApp(outside))
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return foreman{t, in}
}

// writeDepot leaves the store, its continuous backup, the supplier's calls and two cursors in dir.
func writeDepot(t *testing.T, dir string, s setting) {
	var crashed atomic.Bool
	ctx := storehook.With(withRoomFor(t.Context(), -1), func(o backend.Objects) backend.Objects {
		return crashing{o, &crashed}
	})
	outside := newSupplier(t)
	c := s.config(t, filepath.Join(dir, "store"))
	c.State.Backup = filepath.Join(dir, "backups")

	// With two processes, the store must remember how far the backup has the records of the first.
	f := openDepot(ctx, t, c, outside)
	f.begin(earlyDepotErrands())
	f.saveCursors(dir)
	_, err := f.in.Pin(ctx, "early")
	must(t, err)
	must(t, f.in.Close(ctx))
	passUntil(secondStart + time.Second)

	f = openDepot(ctx, t, c, outside)
	must(t, entity.Tell(ctx, f.in, "installs", saga.Start[Repair]{}))
	f.begin(sealedDepotErrands())
	f.pour("queue")
	passUntil(40 * time.Second)
	f.awaitBackup()

	crashed.Store(s == onDisk)
	f.begin(lastDepotErrands())
	if s != onDisk {
		f.awaitBackup()
	}
	crashed.Store(true)
	releasetest.Crash(f.in)
	outside.save(dir)
	orderHolder(t, c.State, "ordered off", steer.Abort, "the lease is over")

	// The store must have what the script is about.
	wantPages(t, fromCrash.copy(t, dir), "Bench/hall", "Bench/queue")
	wantKeptSteps(t, fromCrash.copy(t, dir), "Bench/installs")
	if s == onDisk {
		wantUnsealedAnswers(t, dir)
	}
	if s == withTables {
		wantTables(t, openDepot(t.Context(), t, s.config(t, fromCrash.copy(t, dir)), newSupplier(t)).in)
	}
}

// pour gives a bench a long queue of commands from a producer.
func (f foreman) pour(id string) {
	producer, err := f.in.Producer(f.t.Context(), "pours")
	must(f.t, err)
	for n := range longQueue {
		_, err := producer.Send(f.t.Context(), entity.Telling(id, jot{fmt.Sprint("poured ", n)}))
		must(f.t, err)
	}
	must(f.t, producer.Close(f.t.Context()))
}

// orderHolder leaves an operator's order for the holder of a bench, as sheaf abort-pending does.
func orderHolder(t *testing.T, state backend.Config, id, verb, text string) {
	ctx := t.Context()
	holder := agenda.Filter{Key: entity.Key[Bench](id), Sort: pending.Holding}
	must(t, lifecycle.InStore(ctx, backend.Local(state.Path), lifecycle.Beside, func(s *lifecycle.Store) error {
		_, err := s.Ledger.Amend(ctx, lifecycle.NewWriter("operator"), s.Newest, func(n, _ *ledger.Record) error {
			return agenda.Read(ctx, s.Objects, s.Newest, holder, func(x *pending.Item) error {
				_, err := agenda.OrderHolder(n, x, verb, text)
				return err
			})
		})
		return err
	}))
}

// wantKeptSteps checks that a command of an entity waits for its next try with the steps of the last.
func wantKeptSteps(t *testing.T, store, key string) {
	t.Helper()
	kept := false
	must(t, lifecycle.InStore(t.Context(), backend.Local(store), lifecycle.Beside, func(s *lifecycle.Store) error {
		return agenda.Read(t.Context(), s.Objects, s.Newest, agenda.Filter{Key: key}, func(x *pending.Item) error {
			kept = kept || x.Wait().Kept != ""
			return nil
		})
	}))
	if !kept {
		t.Fatalf("no command of %s has kept its steps", key)
	}
}

// finishDepot gives the signals, lets all deadlines pass, checks the results, and closes.
func (f foreman) finishDepot(dir string, outside *supplier) {
	t := f.t
	for id, text := range map[string]string{"expects": "news", "receives": "arrived", "gate": "opened"} {
		must(t, entity.Tell(t.Context(), f.in, id, jot{text}))
	}
	passUntil(dueLate + 2*time.Minute)

	// The states come first, since a repeated question would make up for a lost command.
	f.wantDepot("the depot", dir)
	for _, errands := range [][]errand{earlyDepotErrands(), sealedDepotErrands(), lastDepotErrands()} {
		for _, e := range errands {
			reply, err := f.ask(e)
			if reply != e.reply || errors.Is(err, errHalted) != (e.reply == "") {
				t.Errorf("%s: got %q and the error %v, want %q", e.id, reply, err, e.reply)
			}
		}
	}
	f.wantDepot("the depot after the repeated questions", dir)
	outside.wantOpen("express") // a call gets no try after its deadline
	must(t, f.in.Close(t.Context()))
}

// wantDepot checks the states and the rows that the depot has in the end.
func (f foreman) wantDepot(what, dir string) {
	wantSame(f.t, what, f.states(), depotInTheEnd())
	for key, state := range scanned(f.t, f.in) {
		if state.Of.Bench != nil && state.Pending.Len() > 0 {
			f.t.Errorf("%s: %s has %d pending items", what, key, state.Pending.Len())
		}
	}
	f.wantCrates("hall", cratesInTheEnd())
	f.wantCrates("shed", numbersUpTo(2))
	f.wantCrates("scrapped", numbersUpTo(3))
	f.wantCursors(dir)
}
