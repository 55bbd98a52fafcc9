//go:build slow

package stores_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
	"github.com/sheaf-go/sheaf/saga"
)

// TestReleasedWorkshopContinues covers what format 8 has added: commands in mid-step with a queue,
// sagas that sleep or skip, a changed schedule, an inlet's fingerprint, and backend.Disk.
func TestReleasedWorkshopContinues(t *testing.T) {
	t.Parallel()
	for _, s := range []setting{inMemory, withTables, onDisk} {
		releasetest.Script{
			Name:  "workshop-" + string(s),
			Since: "v0.6.0",
			Write: func(t *testing.T, dir string) {
				synctest.Test(t, func(t *testing.T) { writeWorkshop(t, dir, s) })
			},
			Continue: func(t *testing.T, dir, _ string) {
				finish := func(from origin, now setting) {
					from.resume(t, string(now), dir, func(t *testing.T, store string) {
						continueWorkshop(t, dir, now.config(t, store))
					})
				}
				finish(fromCrash, s)
				if s == onDisk { // a store with unsealed answers has no backup
					finish(fromCrash, inMemory)
				} else {
					finish(fromBackup, inMemory)
				}
			},
		}.Run(t)
	}
}

// errand is a question from before the crash, with the reply that it has in the end.
type errand struct {
	id       string // of the request
	question entity.Event
	reply    string // empty for errHalted
}

func buyOne(part string) buy { return buy{[][]string{{part}}} }

// sealedErrands are in the epochs of each store.
func sealedErrands() []errand {
	rounds := buy{[][]string{{"stocked nail"}, {"stocked pin", "rivet"}, {"screw"}}}
	return []errand{
		{"plan", entity.Asking("schedule", planOil{}), "planned"},
		{"move", entity.Asking("schedule", moveOil{}), "moved"},
		{"call", entity.Asking("queue", buyOne("bolt")), "bought BOLT"},
		{"queued", entity.Asking("queue", buyOne("nut")), "bought NUT"},
		{"forward", entity.Asking("sender", forward{"queue"}), "forwarded"},
		{"ask", entity.Asking("asks", delegate{"asked", buyOne("gear")}), "asked bought GEAR"},
		{"rounds", entity.Asking("rounds", rounds), "bought STOCKED NAIL, STOCKED PIN, RIVET, SCREW"},
		{"remember", entity.Asking("remembers", engrave{}), "engraved minute 0 on PLATE"},
		{"nap", entity.Asking("naps", rest{dueSoon}), "rested from minute 0 to 10"},
		{"sleep", entity.Asking("sleeps", rest{dueLate}), "rested from minute 0 to 20"},
		{"rent", entity.Asking("compensates", rent{}), ""},
		{"halt the sleep", entity.Asking("compensates", halt{}), "halted: true"},
		{"hang", entity.Asking("interrupted", buyOne("spring")), ""},
		{"halt the call", entity.Asking("interrupted", halt{}), "halted: true"},
	}
}

// lastErrands are only in the journal, if the store has one.
func lastErrands() []errand {
	return []errand{
		{"last ask", entity.Asking("asks last", delegate{"asked last", buyOne("cog")}), "asked last bought COG"},
		{"last sleep", entity.Asking("sleeps last", rest{dueLate}), "rested from minute 0 to 20"},
		{"last queued", entity.Asking("queue", buyOne("washer")), "bought WASHER"},
		{"peek", entity.Asking("queue", peek{}), "0 lines"}, // its reply makes the queue durable
		{"last reply", entity.Asking("sender", forward{"sleeps last"}), "forwarded"},
	}
}

// workshopInTheEnd returns the lines of each bench, and the statuses of each saga and its steps.
func workshopInTheEnd() map[string]string {
	return map[string]string{
		"Bench/schedule":    "planned; moved; fitted OIL 2; fitted OIL 3",
		"Bench/queue":       "bought BOLT; bought NUT; sent in minute 10; timed in minute 10; bought WASHER",
		"Bench/sender":      "forwarded; forwarded",
		"Bench/asks":        "asked bought GEAR",
		"Bench/asked":       "warned in minute 0; bought GEAR",
		"Bench/rounds":      "bought STOCKED NAIL, STOCKED PIN, RIVET, SCREW",
		"Bench/remembers":   "engraved minute 0 on PLATE",
		"Bench/naps":        "rested from minute 0 to 10",
		"Bench/sleeps":      "rested from minute 0 to 20",
		"Bench/asks last":   "asked last bought COG",
		"Bench/asked last":  "warned in minute 0; bought COG",
		"Bench/sleeps last": "rested from minute 0 to 20; sent in minute 20; timed in minute 20",
		"Bench/inlet":       "line 1 in minute 0; line 2 in minute 0; line 3 in minute 10",

		"Repair/fits":      "done: done done skipped",
		"Bench/fits":       "fitted HINGE",
		"Repair/soon":      "done: skipped done done",
		"Bench/soon":       "polished in minute 10",
		"Repair/late":      "done: done done done",
		"Bench/late":       "fitted STOCKED LID; polished in minute 20",
		"Repair/cancelled": "undone: undone failed pending",
		"Bench/cancelled":  "fitted STOCKED KNOB; removed in minute 10",
	}
}

// foreman runs a program of the workshop, or of the depot.
type foreman struct {
	t  *testing.T
	in *entity.Instance[workshop]
}

func openWorkshop(ctx context.Context, t *testing.T, c sheaf.Config, outside *supplier) foreman {
	in, err := sheaf.Open(ctx, c, workshopApp(outside))
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return foreman{t, in}
}

// writeWorkshop leaves the store and the supplier's calls in dir, and without a journal a backup.
func writeWorkshop(t *testing.T, dir string, s setting) {
	var crashed atomic.Bool
	ctx := storehook.With(withRoomFor(t.Context(), -1), func(o backend.Objects) backend.Objects {
		return crashing{o, &crashed}
	})
	outside := newSupplier(t)
	f := openWorkshop(ctx, t, s.config(t, filepath.Join(dir, "store")), outside)
	must(t, f.supply("line", 2))
	for id, input := range map[string]Repair{
		"fits":      {Part: "hinge", Dries: time.Minute},
		"soon":      {Dries: dueSoon, Polish: true},
		"late":      {Part: "stocked lid", Dries: dueLate, Polish: true},
		"cancelled": {Part: "stocked knob", Dries: dueLate, Polish: true},
	} {
		must(t, entity.Tell(ctx, f.in, id, saga.Start[Repair]{Input: input}))
	}
	f.begin(sealedErrands())
	passUntil(45 * time.Second)

	// This renews the sealed time. While that is old, a new holder asks for an alarm, and so needs an epoch.
	f.begin([]errand{{id: "renew", question: entity.Asking("queue", peek{})}})
	if err := f.in.Flush(ctx); !errors.Is(err, errHalted) { // the aborted call has ended, and its caller has left
		t.Fatalf("flush: got %v, want %v", err, errHalted)
	}

	crashed.Store(s == onDisk)
	f.begin(lastErrands())
	crashed.Store(true)
	releasetest.Crash(f.in)
	outside.save(dir)

	if s == onDisk {
		wantUnsealedAnswers(t, dir)
		return
	}
	backUp(t, dir)
	if s == withTables {
		wantTables(t, openWorkshop(t.Context(), t, s.config(t, fromCrash.copy(t, dir)), newSupplier(t)).in)
	}
}

func (f foreman) ask(e errand) (string, error) { return f.askWithin(time.Second, e) }

func (f foreman) askWithin(patience time.Duration, e errand) (string, error) {
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	defer cancel()
	return sheaf.AskOnce[string](ctx, f.in, sheaf.Once{ID: e.id}, e.question)
}

// begin asks in order, and gives up on each command that waits.
func (f foreman) begin(errands []errand) { f.beginWithin(time.Second, errands) }

func (f foreman) beginWithin(patience time.Duration, errands []errand) {
	for _, e := range errands {
		if _, err := f.askWithin(patience, e); err != nil && !errors.Is(err, context.DeadlineExceeded) {
			f.t.Fatalf("%s: %v", e.id, err)
		}
	}
}

// supply offers the inlet a log whose messages are a word and their number. It returns the inlet's refusal.
func (f foreman) supply(word string, last uint64) (refusal error) {
	props, err := bridge.Inlet(f.t.Context(), f.in, "lines", bridge.Config{})
	must(f.t, err)
	silent := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	root := actor.NewActorSystem(actor.WithLoggerFactory(silent)).Root
	inlet := root.Spawn(props)
	line := func(n uint64) []byte { return fmt.Append(nil, word, " ", n) }
	producer := root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
		switch m := ctx.Message().(type) {
		case *actor.Started:
			bridge.SupplyWithFingerprints(ctx, inlet, line)
		case bridge.Demand:
			for n := range m.UpTo(last) {
				bridge.Put(ctx, inlet, n, entity.Telling("inlet", jot{string(line(n))}))
			}
		case *bridge.Refused:
			refusal = m
		}
	}))
	pass(5 * time.Second)
	must(f.t, errors.Join(root.StopFuture(producer).Wait(), root.StopFuture(inlet).Wait()))
	pass(time.Second) // the inlet releases its name
	return refusal
}

func continueWorkshop(t *testing.T, dir string, c sheaf.Config) {
	outside := loadSupplier(t, dir)
	outside.wantOpen("bolt", "cog", "deposit", "gear", "hinge", "oil 2", "plate", "rivet", "spring")
	f := openWorkshop(t.Context(), t, c, outside)
	must(t, entity.Tell(t.Context(), f.in, "cancelled", saga.Cancel[Repair]{}))
	if err := f.supply("other", 3); !errors.Is(err, bridge.ErrChangedLog) {
		t.Errorf("another log: got %v, want %v", err, bridge.ErrChangedLog)
	}
	must(t, f.supply("line", 3))
	passUntil(dueLate + 2*time.Minute)

	// The states come first, since a repeated question would make up for a lost command.
	f.wantStates("the workshop")
	for _, e := range append(sealedErrands(), lastErrands()...) {
		reply, err := f.ask(e)
		if reply != e.reply || errors.Is(err, errHalted) != (e.reply == "") {
			t.Errorf("%s: got %q and the error %v, want %q", e.id, reply, err, e.reply)
		}
	}
	f.wantStates("the workshop after the repeated questions")
	outside.wantOpen("spring") // an interrupted call gets no further try
	must(t, f.in.Close(t.Context()))
}

func (f foreman) wantStates(what string) { wantSame(f.t, what, f.states(), workshopInTheEnd()) }

// states returns the lines of each bench, and the statuses of each saga and its steps.
func (f foreman) states() map[string]string {
	must(f.t, f.in.Flush(f.t.Context()))
	got := map[string]string{}
	for key, state := range scanned(f.t, f.in) {
		switch {
		case work.Of(state.Pending).IsBusy():
			got[key] = "held"
		case state.Of.Bench != nil:
			got[key] = strings.Join(state.Of.Bench.Log, "; ")
		case state.Of.Repair != nil:
			got[key] = state.Of.Repair.statuses()
		}
	}
	return got
}

func (r *Repair) statuses() string {
	words := []string{string(r.Saga.Status) + ":"}
	for _, step := range r.Saga.Steps {
		words = append(words, string(step.Status))
	}
	return strings.Join(words, " ")
}
