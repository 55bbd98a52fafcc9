//go:build slow

package entity_test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// deal is an act with the method Atomic.
type deal act

func (deal) Atomic() {}

func (c deal) Answer(t *entity.Turn, a *Account) (string, error) { return act(c).Answer(t, a) }
func (c deal) Apply(t *entity.Turn, a *Account) error            { return act(c).Apply(t, a) }
func (deal) Failed(*entity.Turn, *Account, error)                {}

// dealing returns an app with some acts, and these:
//
//	add 5          changes the cents, and refuses to go below zero
//	read           replies with the cents
//	run a:add:5 …  has such steps one after the other, and joins their replies; "fail" ends it with an error
func dealing(s *service, more repertoire, parts ...entity.Part) bankApp {
	all := repertoire{
		"add": func(_ *entity.Turn, a *Account, arg string) (string, error) {
			cents, _ := strconv.Atoi(arg)
			if a.Cents+cents < 0 {
				return "", errFunds
			}
			a.Cents += cents
			return strconv.Itoa(a.Cents), nil
		},
		"read": func(_ *entity.Turn, a *Account, _ string) (string, error) { return strconv.Itoa(a.Cents), nil },
		"run":  runSteps,
	}
	for name, do := range more {
		all[name] = do
	}
	return stepsApp(s, all, append(parts, entity.Answers[deal](), entity.Applies[credit](), postings.Part())...)
}

func runSteps(t *entity.Turn, _ *Account, plan string) (string, error) {
	var replies []string
	for step := range strings.FieldsSeq(plan) {
		if step == "fail" {
			return "", errHalted
		}
		reply, err := stepTo(t, step).Wait()
		if err != nil {
			return "", err
		}
		replies = append(replies, reply)
	}
	return strings.Join(replies, " "), nil
}

// stepTo starts a step such as "a:add:5". A comma in its argument stands for a space.
func stepTo(t *entity.Turn, step string) entity.Step[string] {
	id, rest, _ := strings.Cut(step, ":")
	name, arg, _ := strings.Cut(rest, ":")
	return entity.AskStep(t, id, act{name, strings.ReplaceAll(arg, ",", " ")})
}

func (b *branch) deal(id, name, arg string) (string, error) {
	return entity.Ask(b.t.Context(), b.in, id, deal{name, arg})
}

// beginDeal is begin for a deal.
func (b *branch) beginDeal(id, name, arg string) func() (string, error) {
	var reply string
	var err error
	var asked sync.WaitGroup
	asked.Go(func() { reply, err = b.deal(id, name, arg) })
	pass(time.Second)
	return func() (string, error) {
		asked.Wait()
		return reply, err
	}
}

func (b *branch) wantDeal(id, name, arg, wanted string) {
	b.t.Helper()
	reply, err := b.deal(id, name, arg)
	must(b.t, err)
	want(b.t, "the reply", reply, wanted)
}

// wantCents takes the balances as in "a=1 b=0".
func (b *branch) wantCents(balances string) {
	b.t.Helper()
	for balance := range strings.FieldsSeq(balances) {
		id, cents, _ := strings.Cut(balance, "=")
		want(b.t, "the cents of "+id, strconv.Itoa(b.account(id).Cents), cents)
	}
}

func (b *branch) wantNoWork() {
	b.t.Helper()
	pass(time.Second)
	must(b.t, b.in.Flush(b.t.Context()))
	for _, x := range (operator{b}).items("") {
		b.t.Errorf("%s still has %s %s", x.Key, x.Sort(), x.Type())
	}
}

func TestTransactionIsAllOrNothing(t *testing.T) {
	for plan, c := range map[string]struct{ reply, balances string }{
		"b:add:3 a:add:-3":                    {"3 2", "a=2 b=3"},
		"b:add:9 a:add:-9":                    {"", "a=5 b=0"},
		"b:add:3 a:add:-3 fail":               {"", "a=5 b=0"},
		"b:add:3 b:add:-1 b:read":             {"3 2 2", "a=5 b=2"},
		"c:run:b:add:1,a:add:-1 b:add:1":      {"1 4 2", "a=4 b=2"},
		"c:run:b:add:1,a:add:-1 b:add:1 fail": {"", "a=5 b=0"},
		"c:try:d:run:b:add:1,fail b:read":     {"halted 0", "a=5 b=0"},
		"b:add:1 c:try:d:run:b:add:1,fail":    {"1 halted", "a=5 b=1"},
	} {
		t.Run(plan, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(dealing(nil, repertoire{"try": func(t *entity.Turn, _ *Account, step string) (string, error) {
					_, err := stepTo(t, strings.ReplaceAll(step, " ", ",")).Wait()
					return fmt.Sprint(err), nil
				}}))
				b.do(crediting(5))
				reply, err := b.deal("teller", "run", plan)
				want(t, "the reply", reply, c.reply)
				want(t, "it has failed", err != nil, c.reply == "")
				b.wantCents(c.balances)
				b.wantNoWork()
			})
		})
	}
}

func TestDraftHasAllThatAMethodCanDo(t *testing.T) {
	for ending, times := range map[string]int{"": 2, "fail": 0} {
		t.Run(ending, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				out, emitted := sheaf.NewOutput[string]("out"), new(atomic.Int32)
				s := &service{behave: func(context.Context, string, int) (string, error) { return "ok", nil }}
				app := dealing(s, repertoire{
					"plan": func(t *entity.Turn, a *Account, _ string) (string, error) {
						a.Standing = entity.SendAfter(t, time.Minute, "log", credit{100})
						return "", nil
					},
					"all": func(t *entity.Turn, a *Account, _ string) (string, error) {
						hasCancelled := t.Cancel(a.Standing)
						a.Standing = entity.SendAfter(t, time.Minute, "log", credit{10})
						entity.Send(t, "log", credit{1})
						entity.Call(t, payment{"fee"})
						entity.Emit(t, out, "booked")
						return fmt.Sprint(hasCancelled, entity.Append(t, postings, posting{"booked"})), nil
					},
					"rows": func(t *entity.Turn, _ *Account, _ string) (string, error) {
						return strconv.Itoa(postings.Len(t)), nil
					},
				})
				app.Outputs = append(app.Outputs, out.To(sheaf.SinkFunc[string](
					func(_ context.Context, m sheaf.Messages[string]) error {
						emitted.Add(int32(len(m.All)))
						return nil
					})))
				b.open(app)
				b.do(entity.Telling("hall", act{Name: "plan"}))

				reply, _ := b.deal("teller", "run", "hall:all hall:all "+ending)
				pass(2 * time.Minute)
				calls, _ := s.counts()
				rows, _ := b.ask("hall", act{Name: "rows"})
				want(t, "calls, messages and rows", fmt.Sprint(calls, emitted.Load(), " ", rows),
					fmt.Sprint(times, times, times))
				if times == 0 {
					b.wantCents("log=100")
				} else {
					want(t, "the reply", reply, "true 1 true 2")
					b.wantCents("log=12")
				}
			})
		})
	}
}

func TestNobodySeesADraft(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, nil))
		nap := b.begin("slow", act{"nap", "5s"})
		transfer := b.beginDeal("teller", "run", "a:add:3 slow:add:1")
		reader := b.begin("a", act{Name: "read"})
		b.wantCents("a=0")

		b.crash()
		b.open(dealing(nil, nil))
		pass(time.Minute)
		b.wantCents("a=3 slow=1")
		_, _ = transfer()
		nap()
		reader()
	})
}

// It would change a state that the landing then replaces.
func TestCommandThatPassesQueuesBehindADraft(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, nil, entity.Applies[stopByTimer]()))
		nap := b.begin("slow", act{"nap", "5s"})
		transfer := b.beginDeal("teller", "run", "a:add:3 slow:add:1")
		must(t, entity.Tell(t.Context(), b.in, "a", stopByTimer{Cents: 10}))
		_, err := transfer()
		must(t, err)
		nap()
		b.wantCents("a=13 slow=1")
	})
}

func TestNoCallerSeesADeadlock(t *testing.T) {
	for name, plans := range map[string][2][2]string{
		"from a teller":        {{"t1", "a:add:1 b:add:1"}, {"t2", "b:add:1 a:add:1"}},
		"between the roots":    {{"a", "b:add:2"}, {"b", "a:add:2"}},
		"read, and then write": {{"t1", "a:read b:read a:add:2"}, {"t2", "a:read b:read b:add:2"}},
		"nested":               {{"t1", "a:run:b:add:2"}, {"t2", "b:run:a:add:2"}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(dealing(nil, nil))
				var all sync.WaitGroup
				for i := range 10 {
					all.Go(func() {
						_, err := b.deal(plans[i%2][0], "run", plans[i%2][1])
						want(t, "the error", err, nil)
					})
				}
				all.Wait()
				b.wantCents("a=10 b=10")
				b.wantNoWork()
			})
		})
	}
}

func TestWriteSkewIsRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, repertoire{"leave": func(t *entity.Turn, _ *Account, pair string) (string, error) {
			own, other, _ := strings.Cut(pair, " ")
			if onCall, _ := stepTo(t, other+":read").Wait(); onCall == "0" {
				return "", errHalted
			}
			return stepTo(t, own+":add:-1").Wait()
		}}))
		b.wantDeal("teller", "run", "a:add:1 b:add:1", "1 1")
		var both sync.WaitGroup
		both.Go(func() { _, _ = b.deal("t1", "leave", "a b") })
		both.Go(func() { _, _ = b.deal("t2", "leave", "b a") })
		both.Wait()
		want(t, "on call", b.account("a").Cents+b.account("b").Cents, 1)
	})
}

func TestReadersShareAnEntity(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, nil))
		nap := b.begin("slow", act{"nap", "8s"})
		first := b.beginDeal("t1", "run", "a:read slow:read")
		began := time.Now()
		b.wantDeal("t2", "run", "a:read b:add:1", "0 1")
		want(t, "the second has waited for the first", time.Since(began) > 2*time.Second, false)

		b.wantDeal("t3", "run", "a:add:1", "1")
		want(t, "a writer has waited for the first", time.Since(began) > 5*time.Second, true)
		reply, _ := first()
		want(t, "the first reply", reply, "0 0")
		nap()
	})
}

func TestCallBackIsBusy(t *testing.T) {
	acts := repertoire{
		"plain": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			return entity.AskStep(t, "inner", deal{"run", "a:add:1 teller:add:1"}).Stays().Wait()
		},
		"cross": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			one, other := stepTo(t, "a:run:b:add:1"), stepTo(t, "b:run:a:add:1")
			return "", errors.Join(errorOf(one), errorOf(other))
		},
	}
	for name, e := range map[string]entity.Event{
		"to the root":             entity.Telling("teller", deal{"run", "a:add:1 b:run:teller:add:1"}),
		"to itself":               entity.Telling("teller", deal{"run", "a:add:1 teller:add:1"}),
		"to a plain command":      entity.Telling("teller", act{Name: "plain"}),
		"between its own parties": entity.Telling("teller", deal{Name: "cross"}),
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(dealing(nil, acts))
				wantError(t, b.try(e), entity.ErrBusy)
				b.wantCents("a=0 b=0 teller=0")
				b.wantNoWork()
			})
		})
	}
}

func TestNothingLeavesATransaction(t *testing.T) {
	for text, do := range map[string]func(*entity.Turn) error{
		"the call payment": func(t *entity.Turn) error { return errorOf(entity.CallStep(t, payment{"x"}).Undo(nil)) },
		"a sleep":          func(t *entity.Turn) error { return t.Sleep(time.Second) },
		"Undo or Stays":    func(t *entity.Turn) error { return errorOf(stepTo(t, "c:add:1").Stays()) },
		"entity.Keep":      func(*entity.Turn) error { return entity.Keep(errHalted) },
		"Until":            func(t *entity.Turn) error { return t.Until(true, time.Second) },
		"Continue":         func(t *entity.Turn) error { return entity.ContinueApply(t, write("next")) },
	} {
		t.Run(text, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				s := &service{behave: func(context.Context, string, int) (string, error) { return "", nil }}
				b.open(dealing(s, repertoire{
					"out": func(t *entity.Turn, _ *Account, _ string) (string, error) { return "", do(t) },
				}))
				deals := []deal{{"run", "a:add:1 b:out"}}
				if text != "Until" && text != "Continue" {
					deals = append(deals, deal{Name: "out"})
				}
				for _, d := range deals {
					err := b.try(entity.Telling("teller", d))
					wantError(t, err, errkind.ErrFault)
					wantIn(t, "the fault", fmt.Sprint(err), text, "the transaction of deal in Account/teller")
				}
				calls, _ := s.counts()
				want(t, "the calls", calls, 0)
				b.wantCents("a=0 c=0")
				b.wantNoWork()
			})
		})
	}
}

func TestFaultHoldsOnlyTheRoot(t *testing.T) {
	for _, plan := range []string{"a:add:1 b:bug", "a:add:1 c:run:b:add:0,b:bug"} {
		t.Run(plan, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				var isMended atomic.Bool
				b.open(dealing(nil, repertoire{"bug": func(_ *entity.Turn, a *Account, _ string) (string, error) {
					if !isMended.Load() {
						panic("a bug")
					}
					a.Cents++
					return "", nil
				}}))
				b.sendAll(entity.Telling("teller", deal{"run", plan}), entity.Telling("teller", write("later")))
				pass(time.Minute)
				wantIn(t, "the problems", b.problems(), "Account/teller", `the step act to "Account/b"`, "a bug")
				wantIn(t, "the flush", fmt.Sprint(b.in.Flush(t.Context())), "it waits for a fix")
				b.wantDeal("other", "run", "a:add:10 b:add:10", "10 10")
				b.wantResults("teller", "")

				isMended.Store(true)
				pass(time.Minute)
				b.wantCents("a=11 b=11")
				b.wantResults("teller", "later")
				want(t, "the problems", b.problems(), "")
				b.wantNoWork()
			})
		})
	}
}

func TestStepsThatEndEarlyAreRolledBack(t *testing.T) {
	acts := repertoire{
		"race": func(t *entity.Turn, _ *Account, rival string) (string, error) {
			winner, _, err := entity.First(stepTo(t, "a:add:1"), stepTo(t, strings.ReplaceAll(rival, " ", ",")))
			return strconv.Itoa(winner), err
		},
		"limit": func(t *entity.Turn, _ *Account, limit string) (string, error) {
			d, _ := time.ParseDuration(limit)
			_, err := stepTo(t, "c:run:b:add:1,slow:add:1").Within(d).Wait()
			return fmt.Sprint(errors.Is(err, entity.ErrTimeout)), errorOf(stepTo(t, "a:add:1"))
		},
		"unawaited": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			stepTo(t, "a:add:1")
			stepTo(t, "b:add:-1")
			return "", nil
		},
	}
	for name, c := range map[string]struct {
		deal            deal
		reply, balances string
	}{
		"a loser that succeeds":        {deal{"race", "c:run:b:add:1"}, "0", "a=1"},
		"a loser that waits":           {deal{"race", "c:run:b:add:1,slow:add:1"}, "0", "a=1"},
		"a step that is late":          {deal{"limit", "3s"}, "true", "a=1"},
		"one that is late after stall": {deal{"limit", "30s"}, "true", "a=1"},
		"a refusal without a Wait":     {deal{Name: "unawaited"}, "", "a=0"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(dealing(nil, acts))
				nap, began := b.begin("slow", act{"nap", "1h"}), time.Now()
				end := b.beginDeal("teller", c.deal.Name, c.deal.Arg)
				b.begin("b", write("waits"))()
				reply, err := end()
				want(t, "the reply", reply, c.reply)
				want(t, "it is refused", errors.Is(err, errFunds), c.reply == "")
				want(t, "it has waited for the nap", time.Since(began) > time.Minute, false)
				b.halt("slow")
				nap()
				b.wantCents(c.balances + " b=0 slow=0")
				b.wantNoWork()
			})
		})
	}
}

func TestStepThatHasSeenALoserIsRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, repertoire{"tangle": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			loser := stepTo(t, "c:run:b:add:1,slow:add:1")
			_, reply, err := entity.First(loser, stepTo(t, "d:run:e:read,b:read"))
			return reply, err
		}}))
		nap := b.begin("slow", act{"nap", "5s"})
		_, err := b.deal("teller", "tangle", "")
		wantIn(t, "the error", fmt.Sprint(err), "has seen the changes of another")
		nap()
		b.wantCents("b=0")
		b.wantNoWork()
	})
}

func TestAbortEndsATransactionWhateverItsMethodDoes(t *testing.T) {
	ignores := repertoire{"ignore": func(t *entity.Turn, _ *Account, _ string) (string, error) {
		_ = errorOf(stepTo(t, "a:add:1"))
		_ = errorOf(stepTo(t, "slow:add:1"))
		return "done", nil
	}}
	for name, stop := range map[string]func(*branch){
		"Turn.Abort": func(b *branch) { want(b.t, "it has held", b.halt("teller"), true) },
		"fail":       func(b *branch) { operator{b}.orderSort("teller", pending.Holding, "no") },
		"drop":       func(b *branch) { operator{b}.orderSort("teller", pending.Holding, "") },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(dealing(nil, ignores))
				nap := b.begin("slow", act{"nap", "1m"})
				end := b.beginDeal("teller", "ignore", "")
				stop(b)
				_, err := end()
				want(t, "it has failed without doubt", err != nil && !errors.Is(err, entity.ErrInDoubt), true)
				nap()
				b.wantCents("a=0 slow=0")
				b.wantNoWork()
			})
		})
	}
}

func TestWaitingTransactionBlocksNoThirdEntity(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, repertoire{
			"reserve": func(t *entity.Turn, a *Account, _ string) (string, error) {
				a.Standing = entity.SendAfter(t, 8*time.Second, t.ID(), write("freed"))
				return "", nil
			},
			"confirm": func(t *entity.Turn, a *Account, _ string) (string, error) {
				return fmt.Sprint(t.Cancel(a.Standing)), nil
			},
		}))
		b.do(entity.Telling("seat", act{Name: "reserve"}), entity.Telling("other", act{Name: "reserve"}))
		naps := []func() string{b.begin("slow", act{"nap", "1m"})}
		order := b.beginDeal("teller", "run", "seat:confirm slow:add:1")
		failing := b.beginDeal("failing", "run", "other:confirm slow:add:1 fail")
		naps = append(naps, b.begin("slow", act{"nap", "1h"}))

		for range 3 {
			began := time.Now()
			b.begin("seat", act{Name: "read"})()
			want(t, "a reader has waited for long", time.Since(began) > 12*time.Second, false)
		}
		reply, err := order()
		must(t, err)
		want(t, "the reply, which has kept its place and its timer", reply, "true 1")
		_, err = failing()
		wantError(t, err, errHalted)

		pass(time.Minute)
		b.wantResults("seat", "")
		b.wantResults("other", "freed")
		b.halt("slow")
		naps[0]()
		naps[1]()
		b.wantNoWork()
	})
}

func TestTransactionMixesWithTheOutside(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, repertoire{
			"nest": func(t *entity.Turn, _ *Account, word string) (string, error) {
				move := entity.AskStep(t, "inner", deal{"run", "a:add:1 b:add:1"})
				if word != "" {
					move.Undo(func() { entity.TellStep(t, "inner", deal{"run", "a:add:-1 b:add:-1"}) })
				}
				return "", errors.Join(errorOf(move), errHalted)
			},
			"first part": func(t *entity.Turn, a *Account, _ string) (string, error) {
				if _, err := runSteps(t, a, "a:add:1 b:add:1"); err != nil {
					return "", err
				}
				return entity.Continue(t, act{Name: "pay"})
			},
			"pay": func(t *entity.Turn, _ *Account, _ string) (string, error) {
				return entity.CallStep(t, payment{"fee"}).Stays().Wait()
			},
		}))
		_, err := b.ask("teller", act{"nest", "undo"})
		wantError(t, err, errHalted)
		_, err = b.ask("teller", act{Name: "nest"})
		wantIn(t, "the error without a word", fmt.Sprint(err), "Undo(", "Stays()", "Atomic()")
		b.wantCents("a=0 b=0")

		b.wantDeal("teller", "first part", "", "paid fee")
		b.wantCents("a=1 b=1")
		b.wantNoWork()
	})
}

func TestRepeatedRequestGetsTheReplyOfItsTransaction(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, nil))
		var all sync.WaitGroup
		for range 20 { // some come while its drafts land
			all.Go(func() {
				reply, err := entity.AskOnce(t.Context(), b.in, sheaf.Once{ID: "1"}, "teller", deal{"run", "a:add:1"})
				want(t, "the reply", fmt.Sprint(reply, err), "1<nil>")
				b.wantCents("a=1")
			})
			pass(time.Millisecond)
		}
		all.Wait()
	})
}

func TestStepAfterDeleteIsRefused(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, repertoire{"close": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			t.Delete()
			return "closed", nil
		}}))
		b.do(crediting(5))
		_, err := b.deal("teller", "run", "a:close a:add:1")
		wantIn(t, "the error", fmt.Sprint(err), "has deleted the entity")
		b.wantCents("a=5")

		b.wantDeal("teller", "run", "a:close b:add:5", "closed 5")
		_, found := b.state("Account/a")
		want(t, "the account is stored", found, false)
	})
}

func TestManyStepsStoreTheStateOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, repertoire{"many": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			for range 200 {
				stepTo(t, "a:add:1")
			}
			return stepTo(t, "slow:read").Wait()
		}}))
		b.do(entity.Telling("a", write(strings.Repeat("x", 10_000))))
		nap := b.begin("slow", act{"nap", "5s"})
		end := b.beginDeal("teller", "many", "")
		s, _ := b.state("Account/a")
		stored, err := s.Pending.MarshalBinary()
		must(t, err)
		want(t, "the draft has one state", len(stored) > 10_000 && len(stored) < 11_000, true)

		nap()
		_, err = end()
		must(t, err)
		b.wantCents("a=200")
	})
}

func TestTransactionBeginsAnewAfterAMigration(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, nil))
		b.do(crediting(5))
		b.sendAll(entity.Telling("slow", act{"nap", "1m"}), entity.Telling("teller", deal{"run", "a:add:1 slow:add:1"}))

		tenfold := entity.MigrateFrom[Account](0, func(a Account) Account {
			a.Cents *= 10
			return a
		})
		next := dealing(nil, nil, tenfold)
		next.Version = 1
		b.restart(next, 0)
		pass(2 * time.Minute)
		b.wantCents("a=51 slow=1")
		b.wantNoWork()
	})
}
