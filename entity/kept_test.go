package entity_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// post gives commands to the producer of the branch, and waits for none of them.
func (b *branch) post(id string, steps ...Step) {
	b.t.Helper()
	for _, s := range steps {
		_, err := b.sender.Send(b.t.Context(), entity.Telling(id, s))
		must(b.t, err)
	}
}

// wantWaiting checks the error of an instance whose commands wait for a fix.
func wantWaiting(t *testing.T, what string, err error) {
	t.Helper()
	if _, is := errors.AsType[*sheaf.RejectedError](err); !is || !strings.Contains(err.Error(), "waits for a fix") {
		t.Errorf("%s: got %v, want a RejectedError about work that waits for a fix", what, err)
	}
}

func TestUnheardFaultOfAnInputWaitsInItsLine(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(scriptApp(nil))
		b.post("a", Step{Name: "first"}, Step{Name: "second", Bug: bugOf(t)}, Step{Name: "third"})
		wantWaiting(t, "the flush", b.sender.Flush(t.Context()))
		pass(time.Minute)
		must(t, b.sender.Flush(t.Context()))

		must(t, entity.Tell(t.Context(), b.in, "a", Step{Name: "caller"}))
		want(t, "its own producer is busy", errors.Is(b.try(entity.Telling("a", Step{})), entity.ErrBusy), true)
		b.wantResults("a", "first, caller")

		mend(t)
		pass(time.Minute)
		b.wantResults("a", "first, caller, second, third")
		must(t, b.in.Close(t.Context()))
	})
}

func TestFaultOfAQueuedInputWaitsToo(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(nil, nil, entity.Applies[Step]()))
		slept := b.begin("a", act{"nap", "1s"})
		b.post("a", Step{Name: "first", Bug: bugOf(t)}, Step{Name: "second"})
		slept()
		pass(time.Minute)
		wantWaiting(t, "the flush", b.sender.Flush(t.Context()))
		mend(t)
		pass(time.Minute)
		b.wantResults("a", "slept 1s, first, second")
	})
}

func TestDeadLetterStillGetsTheFaultOfAnInput(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		dead := new(letters)
		b.open(scriptApp(dead))
		b.post("a", Step{Name: "first", Bug: bugOf(t)}, Step{Name: "second"})
		must(t, b.sender.Flush(t.Context()))
		b.wantResults("a", "second")
		want(t, "the letters", dead.String(), `Step to "Account/a"`)
	})
}

// A job closes as soon as it has opened. One of the apps has no call, so nothing else makes it search its store.
func TestJobFailsUntilItsFixHasRun(t *testing.T) {
	for name, app := range map[string]func() bankApp{
		"with calls": func() bankApp { return scriptApp(nil) },
		"without":    func() bankApp { return entity.NewApp[Bank]("bank", entity.Applies[Step]()) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(app())
				b.post("a", Step{Name: "first", Bug: bugOf(t)}, Step{Name: "second"})
				wantWaiting(t, "the first run", b.in.Close(t.Context()))
				b.open(app())
				wantWaiting(t, "the second run", b.in.Close(t.Context()))

				mend(t)
				b.open(app())
				must(t, b.in.Close(t.Context()))

				mended.Delete(bugOf(t)) // so only that run can have applied them
				b.open(app())
				b.wantResults("a", "first, second")
				must(t, b.in.Close(t.Context()))
			})
		})
	}
}

func TestTimersWaitForAFix(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(scriptApp(nil))
		b.step("a", Step{Sends: []Later{
			{To: "a", After: 3 * time.Second, Step: Step{Name: "reminder"}},
			{To: "b", After: 4 * time.Second, Step: Step{Name: "notice"}},
			{To: "a", After: 5 * time.Second, Step: Step{Name: "report"}},
			{To: "a", After: 2 * time.Second, Step: Step{Name: "expiry"}},
		}})
		b.post("a", Step{Name: "payment", Cancel: true, Bug: bugOf(t)})
		pass(2 * time.Minute)
		b.wantResults("a", "")
		b.wantResults("b", "")

		mend(t)
		pass(time.Minute)
		b.wantResults("a", "payment, cancelled true, reminder, report")
		b.wantResults("b", "notice")
		want(t, "the problems", b.problems(), "")
	})
}

// I29. A payment waits for a fix, and so do two timers with a deadline between them.
func TestDeadlinesWaitForAFixAndKeepTheirPlaces(t *testing.T) {
	acts := repertoire{"plan": func(t *entity.Turn, _ *Account, _ string) (string, error) {
		entity.SendAfter(t, 10*time.Second, "a", credit{2})
		entity.SendAfter(t, 30*time.Second, "a", credit{3})
		return "", nil
	}}
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(claimsApp(acts, entity.Applies[Step]()))
		b.do(entity.Asking("a", act{Name: "plan"}))
		afterTheFirst := b.launch(claiming(claim{Cents: 2, Limit: 15 * time.Second}))
		beforeTheSecond := b.launch(claiming(claim{Cents: 3, Limit: 20 * time.Second}))
		afterTheSecond := b.launch(claiming(claim{Cents: 3, Limit: 40 * time.Second}))
		b.post("a", Step{Name: "payment", Bug: bugOf(t)})
		pass(2 * time.Minute)

		mend(t)
		wantError(t, afterTheFirst(), nil)
		wantError(t, beforeTheSecond(), entity.ErrTimeout)
		wantError(t, afterTheSecond(), nil)
	})
}

// Their repeated review must neither end nor spin while their deadlines wait.
func TestWaitersThatWatchTheClockLookWhileAFixIsAwaited(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		opens := time.Now().Add(time.Minute)
		acts := repertoire{"watch": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			return "", t.Until(t.Now().After(opens), time.Hour)
		}}
		b.open(claimsApp(acts, entity.Applies[Step]()))
		overdue := b.launch(claiming(claim{Cents: 1, Limit: 5 * time.Second}))
		watcher := b.launch(entity.Asking("a", act{Name: "watch"}))
		b.post("a", Step{Name: "payment", Bug: bugOf(t)})
		wantError(t, watcher(), nil)
		want(t, "it has looked within two tries", time.Since(opens) < 70*time.Second, true)

		mend(t)
		wantError(t, overdue(), entity.ErrTimeout)
	})
}

func TestTimerForAnotherEntityWaitsForAFixDuringAHold(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(nil, nil, entity.Applies[Step]()))
		b.step("a", Step{Sends: []Later{{To: "b", After: 5 * time.Second, Step: Step{Name: "expiry"}}}})
		b.post("a", Step{Name: "payment", Cancel: true, Bug: bugOf(t)})
		pass(time.Second)
		b.begin("a", act{"nap", "10s"})()
		mend(t)
		pass(time.Minute)
		b.wantResults("a", "slept 10s, payment, cancelled true")
		b.wantResults("b", "")
	})
}

// feeSchedule returns acts that begin one, with a run every three minutes.
func feeSchedule(run Step) repertoire {
	return repertoire{"begin": func(t *entity.Turn, _ *Account, _ string) (string, error) {
		return "", entity.Repeat(t, "fee", entity.Schedule{Every: 3 * time.Minute, CatchUp: 10}, run)
	}}
}

func TestScheduleWaitsForAFix(t *testing.T) {
	for _, c := range []struct{ name, want string }{
		{"of its run", "fee, fee"}, {"of a command", "payment, fee, fee"}, {"of a timer", "payment, fee, fee"},
	} {
		t.Run(c.name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				run := Step{Name: "fee"}
				if c.name == "of its run" {
					run.Bug = bugOf(t)
				}
				b.open(stepsApp(nil, feeSchedule(run), entity.Applies[Step]()))
				b.begin("a", act{Name: "begin"})()
				switch payment := (Step{Name: "payment", Bug: bugOf(t)}); c.name {
				case "of a command":
					b.post("a", payment)
				case "of a timer":
					b.step("a", Step{Sends: []Later{{To: "a", After: time.Second, Step: payment}}})
				}
				pass(390 * time.Second)
				b.wantResults("a", "")
				mend(t)
				pass(90 * time.Second)
				b.wantResults("a", c.want)
				want(t, "the problems", b.problems(), "")
			})
		})
	}
}

// The account can give the money back only after its timer has brought some.
func TestRefusedUndoingWaitsForItsReceiversTimer(t *testing.T) {
	giveBack := func(t *entity.Turn) { entity.TellStep(t, "b", act{Name: "give back"}) }
	for name, undo := range map[string]func(*entity.Turn){
		"alone": giveBack,
		"beside a Wait": func(t *entity.Turn) {
			giveBack(t)
			_, _ = entity.AskStep(t, "c", Balance{}).Wait()
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(stepsApp(nil, repertoire{
					"order": func(t *entity.Turn, _ *Account, _ string) (string, error) {
						_, _ = entity.TellStep(t, "b", credit{1}).Undo(func() { undo(t) }).Wait()
						return "", errHalted
					},
					"give back": func(_ *entity.Turn, a *Account, _ string) (string, error) {
						if a.Cents < 10 {
							return "", errFunds
						}
						a.Cents--
						return "", nil
					},
				}, entity.Applies[credit](), entity.Applies[Step]()))
				b.step("b", Step{Sends: []Later{{To: "b", After: 2 * time.Minute, Step: Step{Cents: 10}}}})
				answer := b.begin("a", act{Name: "order"})
				pass(50 * time.Second)
				wantIn(t, "the problems", b.problems(), "it takes back a step, and was refused")
				pass(2 * time.Minute)
				if cents := b.account("b").Cents; cents != 10 {
					t.Fatalf("the cents: got %d, want 10", cents)
				}
				wantIn(t, "the answer", answer(), errHalted.Error())
				must(t, b.in.Close(t.Context()))
			})
		})
	}
}

// cardBank books the charges and voids of one order, once each of them works.
type cardBank struct {
	chargesFrom, voidsFrom time.Time
	voidsFail              error
	booked, voids          atomic.Int64
}

func (c *cardBank) serve(_ context.Context, _ string, r roomRequest) (string, error) {
	if r.Text == "charge" {
		c.booked.Store(500) // only the response may be lost
		if time.Now().Before(c.chargesFrom) {
			return "", errDown
		}
		return "", nil
	}
	c.voids.Add(1)
	if time.Now().Before(c.voidsFrom) {
		return "", c.voidsFail
	}
	c.booked.Store(0)
	return "", nil
}

func (c *cardBank) shop() bankApp {
	return stepsApp(nil, repertoire{"check out": func(t *entity.Turn, _ *Account, _ string) (string, error) {
		void := func() { entity.CallStep(t, roomRequest{Text: "void"}) }
		return entity.CallStep(t, roomRequest{Text: "charge"}).Undo(void).Wait()
	}}, entity.Calls(c.serve, entity.CallLimits{GiveUpAfter: time.Minute}))
}

func newCardBank(charges, voids time.Duration, voidsFail error) *cardBank {
	return &cardBank{chargesFrom: time.Now().Add(charges), voidsFrom: time.Now().Add(voids), voidsFail: voidsFail}
}

func TestUndoingWithoutAWaitCannotFail(t *testing.T) {
	for name, failure := range map[string]error{"given up": errDown, "final": entity.Final(errDown)} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				bank := newCardBank(time.Hour, 4*time.Minute, failure)
				b.open(bank.shop())
				ended := make(chan error, 1)
				go func() {
					_, err := b.ask("a", act{Name: "check out"})
					ended <- err
				}()
				pass(230 * time.Second)
				want(t, "the ends", len(ended), 0)
				wantIn(t, "the problems", b.problems(), `holds entity "Account/a"`)

				want(t, "in doubt", errors.Is(<-ended, entity.ErrInDoubt), false)
				want(t, "what the bank keeps", bank.booked.Load(), 0)
				want(t, "the voids were paced", bank.voids.Load() < 40, true)
				pass(time.Second)
				want(t, "the problems", b.problems(), "")
			})
		})
	}
}

func TestOperatorEndsAnUndoingThatKeepsFailing(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(newCardBank(time.Hour, time.Hour, entity.Final(errDown)).shop())
		answer := b.begin("a", act{Name: "check out"})
		pass(100 * time.Second)
		wantIn(t, "the problems", b.problems(), "takes back a step, and is tried again")
		began := time.Now()
		operator{b}.end("a", "check out", "voided by hand")
		answer()
		want(t, "it ends at once", time.Since(began) < time.Minute, true)
		pass(time.Second)
		wantIn(t, "the problems", b.problems(), "could not compensate")
	})
}

func TestLateVoidSparesTheNextCheckout(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		bank := newCardBank(150*time.Second, 4*time.Minute, errDown)
		b.open(bank.shop())
		for _, err := b.ask("a", act{Name: "check out"}); err != nil; {
			_, err = b.ask("a", act{Name: "check out"})
		}
		pass(3 * time.Minute)
		want(t, "what the bank keeps", bank.booked.Load(), 500)
	})
}

func TestUndoHearsOfAFailureForWhichItWaits(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(nil, repertoire{"order": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			_, _ = entity.TellStep(t, "b", credit{1}).Undo(func() {
				// Only the first Wait ends a run, but the function hears of both.
				refund := entity.TellStep(t, "b", Step{Refuse: true})
				void := entity.CallStep(t, roomRequest{Text: "declined"}).Stays()
				if errorOf(refund) != nil && errorOf(void) != nil {
					entity.TellStep(t, "b", Step{Name: "voucher"})
				}
			}).Wait()
			return "", errHalted
		}}, entity.Applies[credit](), entity.Applies[Step](), new(hotel).part()))
		b.begin("a", act{Name: "order"})()
		b.wantResults("b", "voucher")
	})
}

func TestUnknownCommandIsNotRemembered(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		once := sheaf.Once{ID: "order 17"}
		b.open(stepsApp(nil, nil))
		err := entity.TellOnce(t.Context(), b.in, once, "a", credit{5})
		want(t, "it is unknown", errors.Is(err, entity.ErrUnknownCommand), true)
		want(t, "a retry will do", errors.Is(err, entity.ErrBusy), false)

		b.restart(stepsApp(nil, nil, entity.Applies[credit]()), 0)
		must(t, entity.TellOnce(t.Context(), b.in, once, "a", credit{5}))
		want(t, "the cents", b.account("a").Cents, 5)
	})
}

var (
	jottings = entity.NewCollection[Account, string, string]("jottings")
	shouts   = sheaf.NewOutput[string]("shouts")
)

// groupedRequest is a request whose group a client chooses.
type groupedRequest struct {
	entity.Returns[bool]
	Group string
}

func (r groupedRequest) CallGroup() string { return r.Group }

// oversizedValues has a way past each limit on one value.
func oversizedValues() map[string]func(*entity.Turn) {
	long, huge := strings.Repeat("x", 5000), strings.Repeat("x", 2<<20)
	return map[string]func(*entity.Turn){
		"a row":   func(t *entity.Turn) { jottings.Put(t, "last", huge) },
		"a key":   func(t *entity.Turn) { jottings.Put(t, long, "") },
		"an id":   func(t *entity.Turn) { entity.Send(t, long, credit{}) },
		"a send":  func(t *entity.Turn) { entity.Send(t, "main", note{huge}) },
		"a timer": func(t *entity.Turn) { entity.SendAfter(t, time.Hour, "main", note{huge}) },
		"a call":  func(t *entity.Turn) { entity.Call(t, payment{huge}) },
		"a group": func(t *entity.Turn) { entity.Call(t, groupedRequest{Group: long}) },
		"a value": func(t *entity.Turn) { entity.Remember(t, huge) },
		"a message": func(t *entity.Turn) {
			entity.Emit(t, shouts, huge)
		},
		"a schedule": func(t *entity.Turn) {
			_ = entity.Repeat(t, "fee", entity.Schedule{Every: time.Hour}, Step{Name: huge})
		},
		"a key in a goroutine": func(t *entity.Turn) {
			ended := make(chan struct{})
			go func() {
				defer close(ended)
				jottings.Put(t, long, "")
			}()
			<-ended
		},
	}
}

func appWithLimits(acts repertoire, more ...entity.Part) bankApp {
	grouped := func(context.Context, string, groupedRequest) (bool, error) { return true, nil }
	more = append(more, entity.Applies[credit](), entity.Applies[Step](), jottings.Part())
	app := stepsApp(nil, acts, append(more, entity.Calls(grouped, entity.CallLimits{}))...)
	ignore := func(context.Context, sheaf.Messages[string]) error { return nil }
	app.Outputs = append(app.Outputs, shouts.To(sheaf.SinkFunc[string](ignore)))
	return app
}

func TestOversizedValueIsARefusal(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		values := oversizedValues()
		exceed := func(t *entity.Turn, a *Account, which string) (string, error) {
			a.Cents++
			entity.TellStep(t, "stock", credit{100}).Stays() // it must not begin
			values[which](t)
			return "", nil
		}
		b.open(appWithLimits(repertoire{
			"at once": exceed,
			"after a step": func(t *entity.Turn, a *Account, which string) (string, error) {
				_, _ = claimStock(t, "stock").Wait()
				return exceed(t, a, which)
			},
		}))
		for which := range values {
			for _, when := range []string{"at once", "after a step"} {
				what := fmt.Sprint(which, " ", when)
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				_, err := entity.Ask(ctx, b.in, "a", act{when, which})
				cancel()
				if !errors.Is(sheaf.Refusal(err), sheaf.ErrTooLarge) || !strings.Contains(err.Error(), "bytes") {
					t.Fatalf("%s: got %.300v, want a refusal that names the limit", what, err)
				}
				want(t, what+": the cents", b.account("a").Cents, 0)
				want(t, what+": the stock", b.account("stock").Cents, 0)
			}
		}
		want(t, "the problems", b.problems(), "")
	})
}

// jot adds a row under a key of some length.
type jot struct{ Length int }

func (c jot) Apply(t *entity.Turn, _ *Account) error {
	jottings.Put(t, strings.Repeat("x", c.Length), "")
	return nil
}

func (jot) Refused(_ *entity.Turn, a *Account, err error) {
	a.Results = append(a.Results, fmt.Sprint("too large: ", errors.Is(err, sheaf.ErrTooLarge)))
}

func TestOversizedValueGoesToRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(appWithLimits(repertoire{"send": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.Send(t, "b", jot{1100})
			return "", nil
		}}, entity.Applies[jot]()))
		b.begin("a", act{Name: "send"})()
		pass(time.Second)
		b.wantResults("a", "too large: true")
	})
}

// A refusal would tell the client that nothing has happened.
func TestOversizedValueAfterAStepThatStaysKeepsTheHold(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		var length atomic.Int64
		length.Store(1100)
		b.open(appWithLimits(repertoire{"pay": func(t *entity.Turn, a *Account, _ string) (string, error) {
			a.Cents--
			_, _ = entity.TellStep(t, "b", credit{1}).Stays().Wait()
			return "paid", jot{int(length.Load())}.Apply(t, a)
		}}))
		answer := b.begin("a", act{Name: "pay"})
		pass(time.Minute)
		wantIn(t, "the problems", b.problems(), "at most 1024")
		length.Store(10)
		want(t, "the answer", answer(), "paid")
		want(t, "the cents", b.account("a").Cents+b.account("b").Cents, 0)
	})
}
