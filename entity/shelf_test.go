//go:build slow

package entity_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/vnode"
)

// shelfLength is that of each shelf in these tests, of which two items stay in the state.
const shelfLength = 30

// padding lets few rows share a page.
var padding = strings.Repeat(" ", 400)

// numbered returns the lines from "name from" to "name to".
func numbered(name string, from, to int) (lines []string) {
	for i := from; i <= to; i++ {
		lines = append(lines, fmt.Sprintf("%s %02d", name, i))
	}
	return lines
}

// mark is [write] with a large body.
func mark(line string) act { return act{"mark", line + padding} }

func shelfActs() repertoire {
	cancel := func(t *entity.Turn, _ *Account, numbers string) (string, error) {
		var did []bool
		for number := range strings.FieldsSeq(numbers) {
			n, _ := strconv.Atoi(number)
			did = append(did, t.Cancel(entity.Timer(n)))
		}
		return fmt.Sprint(did), nil
	}
	return repertoire{
		"mark": func(_ *entity.Turn, a *Account, line string) (string, error) {
			a.Results = append(a.Results, strings.TrimSpace(line))
			return "", nil
		},

		// Timer n of a new entity has that number, and is due n seconds after a delay.
		"arm": func(t *entity.Turn, _ *Account, delay string) (string, error) {
			d, err := time.ParseDuration(delay)
			for i, line := range numbered("timer", 1, shelfLength) {
				entity.SendAfter(t, d+time.Duration(i+1)*time.Second, t.ID(), mark(line))
			}
			return "", err
		},
		"arm the last": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.SendAfter(t, 3*time.Minute, t.ID(), mark("last"))
			return "", nil
		},
		"arm for b": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			for i, line := range numbered("sent", 1, shelfLength) {
				entity.SendAfter(t, time.Minute+time.Duration(i)*time.Second, "b", mark(line))
			}
			return "", nil
		},
		"line up": func(t *entity.Turn, _ *Account, bug string) (string, error) {
			entity.Send(t, "a", Step{Bug: bug})
			for _, line := range numbered("line", 1, shelfLength) {
				entity.Send(t, "a", mark(line))
			}
			return "", nil
		},
		"cancel": cancel,
		"cancel around a nap": func(t *entity.Turn, a *Account, numbers string) (string, error) {
			before, _ := cancel(t, a, numbers)
			err := t.Sleep(5 * time.Second)
			after, _ := cancel(t, a, numbers)
			return before + after, err
		},
		"cancel in a goroutine": func(t *entity.Turn, a *Account, numbers string) (string, error) {
			var group sync.WaitGroup
			group.Go(func() { _, _ = cancel(t, a, numbers) })
			group.Wait()
			return "", nil
		},
		"cancel and refuse": func(t *entity.Turn, a *Account, numbers string) (string, error) {
			_, _ = cancel(t, a, numbers)
			return "", errFunds
		},
	}
}

func withShelves(size int, app bankApp) bankApp {
	inside.ExtensionOf(&app).Hooks.ShelfSize = size
	return app
}

func shelvesApp(more ...entity.Part) bankApp {
	return withShelves(2, claimsApp(shelfActs(), append(more, entity.Applies[Step]())...))
}

func (b *branch) arm(delay string) { b.do(entity.Telling("a", act{"arm", delay})) }

// postpone lets commands wait for a cent each.
func (b *branch) postpone() {
	var all []entity.Event
	for _, name := range numbered("waiter", 1, shelfLength) {
		all = append(all, claiming(claim{Name: name, Cents: 1, Waived: padding}))
	}
	b.sendAll(all...)
}

// lineUp lets commands wait behind one with the bug of the test.
func (b *branch) lineUp() {
	b.do(entity.Telling("sender", act{"line up", bugOf(b.t)}))
	pass(time.Second)
}

// fillShelves gives the account a timers, waiters and a line.
func (b *branch) fillShelves() {
	b.t.Helper()
	b.arm("2m")
	b.postpone()
	b.lineUp()
}

// emptyShelves follows fillShelves, and checks that all has run once and in its order, except some lines.
func (b *branch) emptyShelves(without ...string) {
	b.t.Helper()
	mend(b.t)
	pass(40 * time.Second)
	b.sendAll(crediting(shelfLength))
	pass(3 * time.Minute)
	all := slices.Concat(
		numbered("line", 1, shelfLength), numbered("waiter", 1, shelfLength), numbered("timer", 1, shelfLength))
	b.wantLines(slices.DeleteFunc(all, func(line string) bool { return slices.Contains(without, line) }))
	b.wantNothingPending()
}

func (b *branch) wantNothingPending() {
	b.t.Helper()
	s, _ := b.state("Account/a")
	want(b.t, "what is pending", s.Pending.Len(), 0)
	want(b.t, "the state has rows", s.Rows != nil, false)
	want(b.t, "the pages", b.sealedPages(), 0)
}

// wantRows checks that most of each shelf is in rows.
func (b *branch) wantRows(shelves ...work.Place) {
	b.t.Helper()
	s, _ := b.state("Account/a")
	for _, p := range shelves {
		if n := work.Of(s.Pending).Rows(p); n < shelfLength-4 {
			b.t.Fatalf("%v has only %d rows", p, n)
		}
	}
}

func (b *branch) wantAnswer(c act, wanted string) {
	b.t.Helper()
	got, err := b.ask("a", c)
	must(b.t, err)
	want(b.t, "the answer to "+c.Name, got, wanted)
}

func TestShelvesOutlastCrashesAndLeaveNoPage(t *testing.T) {
	inMemoryAndTables(t, func(t *testing.T, b *branch, open func(bankApp)) {
		open(shelvesApp())
		b.fillShelves()
		b.wantRows(work.Timers, work.Resting, work.Behind)
		want(t, "the items that an operator sees", len(operator{b}.items("a")), 3*shelfLength+1)

		// The size of a shelf is not stored.
		for _, size := range []int{1, work.ShelfSize} {
			b.crash()
			open(withShelves(size, shelvesApp()))
			pass(time.Second)
		}
		b.emptyShelves()
	})
}

func TestShelvesMoveWithTheirStore(t *testing.T) {
	for name, move := range map[string]func(operator) error{
		"rescale": func(o operator) error {
			_, err := o.rescale()
			return err
		},
		"raw export": func(o operator) error {
			_, err := o.exportAndImport()
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(shelvesApp())
				b.fillShelves()
				b.close()
				must(t, move(operator{b}))
				b.open(shelvesApp())
				b.emptyShelves()
			})
		})
	}
}

// copyFrom moves the branch to a copy of a store.
func (b *branch) copyFrom(place backend.Config) {
	b.t.Helper()
	store, err := place.OpenReader(b.t.Context())
	must(b.t, err)
	b.objects = store.Objects()
	_, err = operator{b}.exportAndImport()
	must(b.t, errors.Join(err, store.Close()))
}

func TestShelvesAreScannedAndImported(t *testing.T) {
	for name, app := range map[string]bankApp{"unfolded": shelvesApp(), "as pages": shelvesApp(postings.Part())} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(app)
				b.fillShelves()
				scan := b.in.Scan(t.Context())
				all := maps.Collect(scan.All())
				must(t, scan.Err())
				want(t, "what is pending", all["Account/a"].Pending.Len(), 3*shelfLength+1)
				want(t, "the scan has pages", len(all) > 2, name == "as pages")
				b.wantRows(work.Timers, work.Resting, work.Behind) // the scan has unfolded only its copy
				b.crash()

				b.vnodes = 3
				type imported = sheaf.Imported[string, entity.State[Bank]]
				keys := func(yield func(imported, error) bool) {
					for key, s := range all {
						x := imported{Key: key, State: s}
						if !s.Pending.IsZero() {
							x.WakeAt = time.Now()
						}
						if !yield(x, nil) {
							return
						}
					}
				}
				into := sheaf.Config{State: backend.Local(t.TempDir())}
				into.State.VnodeCapacity = b.vnodes
				must(t, sheaf.Import(t.Context(), into, app, keys, nil))
				b.copyFrom(into.State)
				b.open(app)
				pass(time.Second)
				b.wantRows(work.Timers, work.Resting, work.Behind)
				b.emptyShelves()
			})
		})
	}
}

func TestReleaseJudgesAndMigratesTheRowsOfShelves(t *testing.T) {
	inMemoryAndTables(t, func(t *testing.T, b *branch, open func(bankApp)) {
		open(shelvesApp())

		// Only rows have the type Step.
		later := Later{To: "c", After: time.Hour}
		b.do(entity.Telling("c", act{"arm", "1m"}), entity.Telling("c", Step{Sends: []Later{later, later}}))
		b.arm("2m")
		b.postpone()
		b.close()
		wantIn(t, "the refusal", fmt.Sprint(b.tryOpen(atVersion(1, claimsApp(shelfActs())))), "a page", "Account.Step")

		open(shelvesApp())
		b.lineUp()
		b.close()
		app := atVersion(1, shelvesApp(
			entity.MigrateFrom[act](0, func(c act) act { return act{c.Name, "new " + c.Arg} }),
			entity.MigrateFrom[claim](0, func(c claim) claim { return claim{Name: "new " + c.Name, Cents: c.Cents} }),
		))
		open(app)
		b.wantAnswer(act{"cancel", "30"}, "[true]")
		pass(time.Second)
		b.crash() // no row is converted twice
		open(app)

		mend(t)
		pass(40 * time.Second)
		b.sendAll(crediting(shelfLength))
		pass(3 * time.Minute)
		b.wantLines(numbered("new line", 1, 30), numbered("new waiter", 1, 30), numbered("new timer", 1, 29))
	})
}

func TestReleaseMustGiveAPartThatIsARowTheReplyOfItsQuestion(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		type settle struct{ Settling[billV1] }
		type checkout struct{ CheckingOut[billV1, settle] }
		first, next := tillOf[checkout](1, entity.Answers[settle]()), tillThatKeepsTheOldPart()
		b.open(withShelves(1, first.app))

		// Nobody could ask again for the answers to these, so they are no obstacle.
		b.pour(shelfLength, entity.Asking("a", checkout{}))
		pass(time.Second)
		must(t, b.check(next.app))

		first.ask(b)
		want(t, "a waiter and the review are in the state", b.listed(), 2)
		wantIn(t, "the refusal", fmt.Sprint(b.check(next.app)), "Account/a", "settle", "billV2")
	})
}

func TestDeletionEndsRowsExceptTimersToOthers(t *testing.T) {
	inMemoryAndTables(t, func(t *testing.T, b *branch, open func(bankApp)) {
		open(shelvesApp())
		b.do(entity.Telling("a", act{Name: "arm for b"}))
		b.fillShelves()
		b.do(entity.Telling("a", Shut{}))
		pass(time.Second)
		_, err := entity.Get[Account](t.Context(), b.in, "a")
		wantError(t, err, entity.ErrNotFound)
		b.wantRows(work.Timers, work.Behind)

		b.crash()
		open(shelvesApp())
		mend(t)
		pass(40 * time.Second)
		b.sendAll(crediting(shelfLength))
		pass(3 * time.Minute)
		b.wantLines(numbered("line", 1, shelfLength)) // the commands of others run on the next life
		b.wantResults("b", strings.Join(numbered("sent", 1, shelfLength), ", "))
		b.wantNothingPending()
	})
}

// The last timer stays in the state, although all rows are due before it.
func TestRowsOfTimersPassALaterTimerInTheState(t *testing.T) {
	inMemoryAndTables(t, func(t *testing.T, b *branch, open func(bankApp)) {
		open(shelvesApp())
		b.arm("1m")
		b.do(entity.Telling("a", act{Name: "arm the last"}))
		pass(2 * time.Minute)
		b.wantLines(numbered("timer", 1, shelfLength))
		pass(2 * time.Minute)
		b.wantLines(numbered("timer", 1, shelfLength), []string{"last"})
		b.wantNothingPending()
	})
}

func TestTimersThatAreRowsAreCancelled(t *testing.T) {
	inMemoryAndTables(t, func(t *testing.T, b *branch, open func(bankApp)) {
		open(shelvesApp())
		b.arm("1m")
		b.wantAnswer(act{"cancel", "30 3 1 3 99"}, "[true true true false false]")
		b.wantAnswer(act{"cancel", "30 2"}, "[false true]")
		b.wantAnswer(act{"cancel around a nap", "20 21"}, "[true true][false false]")
		_, err := b.ask("a", act{"cancel and refuse", "4 10 29"})
		wantError(t, err, errFunds)
		pass(2 * time.Minute)
		b.wantLines(numbered("timer", 4, 19), numbered("timer", 22, 29))
		b.wantNothingPending()
	})
}

func TestHoldFetchesOnlyTheTimersThatPassIt(t *testing.T) {
	inMemoryAndTables(t, func(t *testing.T, b *branch, open func(bankApp)) {
		acts := shelfActs()
		acts["watch"] = func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.SendAfter(t, 25500*time.Millisecond, t.ID(), watchdog{})
			return "", nil
		}
		open(withShelves(2, stepsApp(nil, acts, entity.Applies[watchdog]())))
		b.do(entity.Telling("a", act{Name: "watch"}))
		b.arm("0s")
		began := time.Now()
		nap := b.begin("a", act{"nap", "1h"})
		pass(20 * time.Second)
		b.wantRows(work.Timers)

		wantIn(t, "the answer", nap(), errHalted.Error())
		want(t, "the watchdog is on time", time.Since(began) < 27*time.Second, true)
		pass(10 * time.Second)
		b.wantLines(numbered("timer", 1, shelfLength))
		b.wantNothingPending()
	})
}

// watchdog passes a holder, and aborts it.
type watchdog struct{}

func (watchdog) Passes() {}

func (watchdog) Apply(t *entity.Turn, _ *Account) error {
	t.Abort(errHalted)
	return nil
}

func TestOperatorEndsRowsOfEachShelf(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(shelvesApp())
		b.fillShelves()
		ended := []string{"timer 03", "timer 30", "line 10", "line 30", "waiter 15"}
		for _, line := range ended {
			operator{b}.end("a", line, "")
		}
		b.emptyShelves(ended...)
	})
}

func TestRepeatedRequestJoinsAWaiterThatIsARow(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(shelvesApp())
		b.postpone()
		ask := func() (string, error) {
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			defer cancel()
			return entity.AskOnce(ctx, b.in, sheaf.Once{ID: "1"}, "a", claim{Name: "once", Cents: 100})
		}
		_, err := ask()
		wantError(t, err, context.DeadlineExceeded)
		b.postpone() // so it becomes a row

		time.AfterFunc(time.Second, func() { _ = b.try(crediting(1000)) })
		name, err := ask()
		must(t, err)
		want(t, "the answer", name, "once")
		pass(time.Second)
		waiters := numbered("waiter", 1, shelfLength)
		b.wantLines(waiters, []string{"once"}, waiters)
	})
}

func TestShelvesStayInTheStateWhereNoPageCanBe(t *testing.T) {
	crowded := shelvesApp()
	inside.ExtensionOf(&crowded).Hooks.RoomForRows = 1
	longest := strings.Repeat("x", vnode.MaxKeyLen-len("Account/"))
	for name, c := range map[string]struct {
		app bankApp
		id  string
	}{
		"own codec":     {withoutPages(shelvesApp()), "a"},
		"crowded vnode": {crowded, "a"},
		"long id":       {shelvesApp(), longest},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(c.app)
				b.do(entity.Telling(c.id, act{"arm", "5s"}))
				pass(time.Second)
				want(t, "the pages", b.sealedPages(), 0)
				pass(time.Minute)
				b.wantResults(c.id, strings.Join(numbered("timer", 1, shelfLength), ", "))
			})
		})
	}
}

// Each turn of such a queue tries in vain to fold it, and a refused turn stores no page.
func TestRefusalAmidAnOverlongQueueLeavesTimersWhole(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		acts := shelfActs()
		acts["nap"] = func(t *entity.Turn, _ *Account, _ string) (string, error) { return "", t.Sleep(25 * time.Second) }

		// No command passes a holder, or the hold would fetch the timers that are due.
		app := withShelves(2, entity.NewApp[Bank]("bank",
			entity.Answers[act](), entity.Applies[Step](), entity.Applies[credit](), entity.Provide(acts)))
		b.open(app)
		b.arm("5s")
		b.close()
		inside.ExtensionOf(&app).Hooks.RoomForRows = 1
		b.open(app)

		b.pour(1, entity.Telling("a", act{Name: "nap"}))
		b.pour(1, entity.Telling("a", Step{Refuse: true}))
		b.pour(998, crediting(1))
		pass(15 * time.Second)
		b.pour(1, crediting(1))
		pass(time.Minute)
		b.wantLines(numbered("timer", 1, shelfLength))
		want(t, "the cents", b.account("a").Cents, 999)
		b.wantNothingPending()
	})
}

func TestCallsOfOneEntityHaveALimit(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(nil, repertoire{"call": func(t *entity.Turn, a *Account, times string) (string, error) {
			n, _ := strconv.Atoi(times)
			for range n {
				entity.Call(t, payment{})
			}
			a.Cents += n
			return "", nil
		}}))
		operator{b}.pause("Account.payment")
		pass(obeyTime)

		wantError(t, b.tryAct("a", "call", work.MaxCalls+1), sheaf.ErrTooLarge)
		must(t, b.tryAct("a", "call", work.MaxCalls))
		err := b.tryAct("a", "call", 1)
		want(t, "one more is refused", errors.Is(err, sheaf.ErrTooLarge), true)
		wantIn(t, "its error", fmt.Sprint(err), "50001 pending calls")
		must(t, b.tryAct("a", "call", 0))
		want(t, "the calls that count", b.account("a").Cents, work.MaxCalls)
	})
}
