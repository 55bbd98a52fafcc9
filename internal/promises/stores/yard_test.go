//go:build slow

package stores_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/entities/history"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/saga"
)

// TestReleasedYardContinues covers each lasting place of the pending list, and what format 10 has added: undoings,
// calls with a CallID, the retries of sagas with both, stray refusals, detailed histories, and a continuous
// backup with packs.
//
// Four tables are the model: the errands with their replies, [yardInTheEnd], [yardCallsAtTheCrash] and
// [yardCallsInTheEnd]. A later release may give new commands another meaning, but must finish these as they say.
func TestReleasedYardContinues(t *testing.T) {
	t.Parallel()
	for _, s := range []setting{inMemory, withTables, onDisk} {
		releasetest.Script{
			Name:  "yard-" + string(s),
			Since: "v0.8.0",
			Write: func(t *testing.T, dir string) {
				synctest.Test(t, func(t *testing.T) { writeYard(t, dir, s) })
			},
			Continue: func(t *testing.T, dir, _ string) {
				atRestart(t, "crash", func(t *testing.T) { continueCrashedYard(t, dir, s) })
				atRestart(t, "lost disk", func(t *testing.T) { continueLostYard(t, dir, s) })
			},
		}.Run(t)
	}
}

// sealedYardErrands are in the epochs of each store. The comments name what each leaves at the crash.
func sealedYardErrands() []errand {
	return []errand{
		{"remind", entity.Asking("timers", setAlarms{}), "set"},                // timers and a schedule
		{"phone", entity.Asking("calls", phone{"word"}), "phoned"},             // a call
		{"promise", entity.Asking("promises", promise{"berth"}), "promised"},   // a call with a CallID
		{"cracks", entity.Asking("breaker", relay{"cracks"}), "relayed"},       // stuck, behind and stalled
		{"stray", entity.Asking("consigner", relay{"consignment"}), "relayed"}, // a stray that a deploy ends
		{"lost stray", entity.Asking("gone", relay{"consignment, and leave"}), "relayed"},

		// The outcome of a call is next, behind a holder. The queue is partly in rows.
		{"late word", entity.Asking("next", phone{"stocked late word"}), "phoned"},
		{"hold it", entity.Asking("next", buyOne("nut")), "bought NUT"},
		{"hold", entity.Asking("queue", buyOne("bolt")), "bought BOLT"},
		{"flood", entity.Asking("sender", flood{"queue"}), "flooded"},
		{"ask", entity.Asking("asks", delegate{"asked", buyOne("gear")}), "asked bought GEAR"},

		// One command rests. Two are woken at once, and the first of these holds the entity.
		{"expect", entity.Asking("expects", expect{"news", time.Hour}), "saw news within 1h0m0s"},
		{"meet", entity.Asking("meets", meet{"tea"}), "met with TEA"},
		{"meet too", entity.Asking("meets", meet{"cake"}), "met with CAKE"},

		// Undoings run after a refusal, after a doubt and after a race. Those of "early" have yet to begin.
		{"rig", entity.Asking("undoes", rig{Name: "late"}), ""},
		{"rig early", entity.Asking("will undo", rig{Name: "early", Waits: "permit"}), ""},
		{"gamble", entity.Asking("doubts", gamble{}), "timed out: true"},
		{"race", entity.Asking("races", race{}), "one has promised"},
	}
}

// lastYardErrands are only in the journal, if the store has one.
func lastYardErrands() []errand {
	return []errand{
		{"last promise", entity.Asking("promises last", promise{"dock"}), "promised"},
	}
}

// yardInTheEnd returns the lines of each bench, and the statuses of each saga and its steps.
func yardInTheEnd() map[string]string {
	queue := []string{"bought BOLT"}
	for n := range longQueue {
		queue = append(queue, fmt.Sprint("sent ", n, " in minute 10"))
	}
	return map[string]string{
		"Bench/timers":        "soon in minute 10; round in minute 15; late in minute 20",
		"Bench/calls":         "wrote WORD",
		"Bench/promises":      "reserved BERTH",
		"Bench/promises last": "reserved DOCK",

		"Bench/breaker":      "relayed",
		"Bench/stuck":        "mended; behind in minute 10",
		"Bench/stuck holder": "mended with STOCKED GLUE",
		"Bench/stalled":      "go in minute 0; mended",
		"Bench/consigner":    "relayed; 3 crates are back, refused: true",

		"Bench/next":    "bought NUT; wrote STOCKED LATE WORD",
		"Bench/queue":   strings.Join(queue, "; "),
		"Bench/asks":    "asked bought GEAR",
		"Bench/asked":   "warned in minute 0; bought GEAR",
		"Bench/expects": "news in minute 10; saw news within 1h0m0s",
		"Bench/meets":   "met with TEA; met with CAKE",

		"Bench/lender of late":  "",
		"Bench/lender of early": "",
		"Bench/doubts":          "timed out: true",
		"Bench/races":           "one has promised",
		"Bench/left":            "reserved STOCKED BID OF LEFT",
		"Bench/right":           "reserved STOCKED BID OF RIGHT",

		"Repair/undone":            "done: done done",
		"Bench/undone":             "signed in minute 0; erected",
		"Bench/lender of the saga": "lent",
		"Repair/kept":              "done: done done",
		"Bench/kept":               "signed in minute 0; erected STOCKED MAST",
		"Bench/lender of the mast": "lent",
		"Repair/anew":              "done: done done",
		"Bench/anew":               "signed in minute 0; erected",
		"Bench/gate":               "opened in minute 10; entered; entered; entered",
	}
}

// yardCallsAtTheCrash returns the calls that the supplier has seen and not served. Each must come again
// under its id, except for the stake, which was given up.
func yardCallsAtTheCrash() []string {
	return []string{
		"berth", "bolt", "gear", "no crane of late", "nut", "permit", "refund of the stake",
		"return of STOCKED ROPE OF LATE", "stake", "tea", "withdrawal of a bid", "word",
	}
}

// yardCallsInTheEnd returns all that the supplier has served, each once, apart from the slots of erectAnew.
func yardCallsInTheEnd() []string {
	return []string{
		"berth", "bolt", "cake", "dock", "gear", "nut", "permit", "tea", "word",
		"stocked glue", "stocked late word", "stocked mast",
		"stocked rope of late", "return of STOCKED ROPE OF LATE", "stocked crane of late", "no crane of late",
		"stocked rope of early", "return of STOCKED ROPE OF EARLY", "stocked crane of early", "no crane of early",
		"refund of the stake",
		"stocked bid of left", "stocked bid of right", "withdrawal of a bid",
	}
}

// yardUser is the one who gives all errands.
const yardUser = "ada"

func openYard(ctx context.Context, t *testing.T, c sheaf.Config, outside *supplier) foreman {
	unseen, _ := observer.New(zap.WarnLevel) // the panics, the strays and a restore cause warnings
	c.Log = zap.New(unseen)
	in, err := sheaf.Open(ctx, c, yardApp(outside, false))
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return foreman{t, in}
}

// writeYard leaves the store, its continuous backup and the supplier's calls in dir.
func writeYard(t *testing.T, dir string, s setting) {
	var crashed atomic.Bool
	ctx := storehook.With(withRoomFor(t.Context(), -1), func(o backend.Objects) backend.Objects {
		return crashing{o, &crashed}
	})
	outside := newSupplier(t)
	c := s.config(t, filepath.Join(dir, "store"))
	c.State.Backup = filepath.Join(dir, "backups")
	f := openYard(ctx, t, c, outside)

	for _, id := range []string{"undone", "kept", "anew"} {
		must(t, entity.Tell(ctx, f.in, id, saga.Start[Repair]{Input: Repair{Part: id}}))
	}
	f.beginAs(yardUser, sealedYardErrands())
	passUntil(time.Minute)
	f.crowdTheBackup(c.State.Backup)
	f.awaitBackup()

	crashed.Store(s == onDisk)
	f.begin(lastYardErrands())
	if s != onDisk {
		f.awaitBackup()
	}
	crashed.Store(true)
	releasetest.Crash(f.in)
	outside.save(dir)

	// The store and its backup must have what the script is about.
	wantWorkOfEveryKind(t, fromCrash.copy(t, dir))
	wantWorkOfEveryKind(t, fromBackup.copy(t, dir))
	wantPacks(t, c.State.Backup)
	if s == onDisk {
		wantUnsealedAnswers(t, dir)
	}
	if s == withTables {
		wantTables(t, openYard(t.Context(), t, s.config(t, fromCrash.copy(t, dir)), newSupplier(t)).in)
	}
}

// beginAs is begin for the errands of a user.
func (f foreman) beginAs(user string, errands []errand) {
	for _, e := range errands {
		ctx, cancel := context.WithTimeout(history.WithUser(f.t.Context(), user), time.Second)
		_, err := sheaf.AskOnce[string](ctx, f.in, sheaf.Once{ID: e.id}, e.question)
		cancel()
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			f.t.Fatalf("%s: %v", e.id, err)
		}
	}
}

// crowdTheBackup makes small records until the backup at a location packs them. That takes five crowded points in
// a row, and how many records a point gets depends on the speed of the disk.
func (f foreman) crowdTheBackup(location string) {
	for end := time.Now().Add(5 * time.Minute); !hasPacks(f.t, location) && time.Now().Before(end); {
		for range 10 {
			must(f.t, entity.Tell(f.t.Context(), f.in, "lender of late", lend{}))
			must(f.t, entity.Tell(f.t.Context(), f.in, "lender of late", giveBack{}))
			f.flush()
			pass(time.Second / 5)
		}
	}
}

// flush passes over the report of the command whose sender was deleted. Release v0.8.0 has stored its refusal as a
// stray, which becomes a rejected event at its next try.
func (f foreman) flush() {
	if err := f.in.Flush(f.t.Context()); err != nil && !errors.Is(err, errRefused) {
		f.t.Fatal(err)
	}
}

// continueCrashedYard goes on with the store, which adds to its backup.
func continueCrashedYard(t *testing.T, dir string, s setting) {
	c := s.config(t, fromCrash.copy(t, dir))
	c.State.Backup = copyOfLocation(t, dir)
	outside := loadSupplier(t, dir)
	outside.wantOpenBesidesLast()
	openYard(t.Context(), t, c, outside).finishYard(outside)
	verifiedStore(t, c.State.Path)
	wantYardInBackup(t, c.State.Backup)
}

// continueLostYard starts on an empty disk. That restores the backup, and then adds to it.
func continueLostYard(t *testing.T, dir string, written setting) {
	c := inMemory.config(t, t.TempDir())
	c.State.Backup = copyOfLocation(t, dir)
	c.State.RestoreIfEmpty = true
	outside := loadSupplier(t, dir)
	f := openYard(t.Context(), t, c, outside)
	if written == onDisk { // the backup lacks the journal
		f.begin(lastYardErrands())
	}
	f.finishYard(outside)
	verifiedStore(t, c.State.Path)
	wantYardInBackup(t, c.State.Backup)
}

// wantOpenBesidesLast checks the open calls at the crash. That of the last errand may have begun, or not.
func (s *supplier) wantOpenBesidesLast() {
	want := yardCallsAtTheCrash()
	if _, hasBegun := s.IDs["dock"]; hasBegun {
		want = append(want, "dock")
	}
	slices.Sort(want)
	s.wantOpen(want...)
}

// finishYard gives the signals, lets all deadlines pass, checks the results, and closes.
func (f foreman) finishYard(outside *supplier) {
	t := f.t
	for id, text := range map[string]string{"expects": "news", "gate": "opened"} {
		must(t, entity.Tell(t.Context(), f.in, id, jot{text}))
	}
	passUntil(dueLate + 2*time.Minute)
	f.flush()

	// The states come first, since a repeated question would make up for a lost command.
	wantSame(t, "the yard", f.states(), yardInTheEnd())
	f.wantHistory()
	for _, e := range append(sealedYardErrands(), lastYardErrands()...) {
		reply, err := f.ask(e)
		if reply != e.reply || errors.Is(err, errHalted) != (e.reply == "") || errors.Is(err, entity.ErrInDoubt) {
			t.Errorf("%s: got %q and the error %v, want %q", e.id, reply, err, e.reply)
		}
	}
	wantSame(t, "the yard after the repeated questions", f.states(), yardInTheEnd())
	outside.wantOpen("stake")
	outside.wantServed(yardCallsInTheEnd())
	must(t, f.in.Close(t.Context()))
}

// wantHistory checks the lines of a command whose first two steps have ended before the crash.
func (f foreman) wantHistory() {
	lines, err := entity.HistoryOf[Bench](f.t.Context(), f.in, "asks")
	must(f.t, err)
	var got []string
	for _, x := range lines {
		const form = "minute %d: %s %s, to %q, by %q, failed: %t"
		got = append(got, fmt.Sprintf(form, x.At.Minute(), x.Kind, x.Name, x.To, x.User, x.Failure != ""))
	}
	want := []string{
		`minute 0: step jot, to "Bench/asked", by "", failed: false`,
		`minute 0: step jot, to "Bench/asked", by "", failed: true`,
		`minute 10: step buy, to "Bench/asked", by "", failed: false`,
		`minute 10: command delegate, to "", by "` + yardUser + `", failed: false`,
	}
	if !slices.Equal(got, want) {
		f.t.Errorf("the history:\ngot  %q\nwant %q", got, want)
	}
}

// wantServed checks all that the supplier has served. Each slot but one must have been freed.
func (s *supplier) wantServed(want []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var got, held []string
	for _, part := range slices.Sorted(maps.Keys(s.Delivered)) {
		taken, isTaken := strings.CutPrefix(part, slotTaken)
		freed, isFreed := strings.CutPrefix(part, slotFreed)
		switch {
		case isTaken && s.Delivered[slotFreed+taken] == 0:
			held = append(held, taken)
		case isTaken, isFreed && s.Delivered[slotTaken+freed] > 0:
		default:
			got = append(got, part)
		}
	}
	if want = slices.Sorted(slices.Values(want)); !slices.Equal(got, want) {
		s.t.Errorf("the served calls:\ngot  %q\nwant %q", got, want)
	}
	if len(held) != 1 {
		s.t.Errorf("the slots %q are held, want one", held)
	}
}

// wantYardInBackup checks that a location has the end of the yard.
func wantYardInBackup(t *testing.T, location string) {
	store := t.TempDir()
	_, err := sheaf.Restore(t.Context(), backend.Local(location), backend.Local(store), 0)
	must(t, err)
	verifiedStore(t, store)
	wantOnlyLastingWork(t, store)
	f := openYard(t.Context(), t, inMemory.config(t, store), newSupplier(t))
	wantSame(t, "the yard from the continued backup", f.states(), yardInTheEnd())
}
