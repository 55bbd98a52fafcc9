//go:build slow

package entity_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// The method's own Wait unwinds it before it has joined its goroutine, which is still at work.
func TestGoroutineMayOutliveTheRunThatAWaitHasEnded(t *testing.T) {
	inBubble(t, func(_ *testing.T, b *branch) {
		b.open(methodApp(func(t *entity.Turn) error {
			var all sync.WaitGroup
			var late error
			all.Go(func() {
				<-time.After(100 * time.Millisecond)
				late = addStock(t, 10)
			})
			early := t.Sleep(time.Second)
			all.Wait()
			return errors.Join(early, late)
		}))
		answer := b.peek("a", act{Name: "do"})
		pass(5 * time.Second)
		b.wantFate(fate{answer: "ok", stock: 10}, answer())
	})
}

func TestDeferredCancelLeavesADeadlineInForce(t *testing.T) {
	for nap, answer := range map[string]string{"20s": "20s", "50s": "halted"} {
		t.Run(nap, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(stepsApp(nil, repertoire{"arm": func(t *entity.Turn, a *Account, _ string) (string, error) {
					a.Standing = entity.SendAfter(t, 30*time.Second, t.ID(), stopByTimer{})
					return "", nil
				}, "work": func(t *entity.Turn, a *Account, _ string) (string, error) {
					defer t.Cancel(a.Standing)
					return act{"nap", nap}.Answer(t, a)
				}}, entity.Applies[stopByTimer]()))
				b.do(entity.Telling("a", act{Name: "arm"}))
				wantIn(t, "the answer", b.begin("a", act{Name: "work"})(), answer)
				want(t, "the pending items", len(operator{b}.items("")), 0)
			})
		})
	}
}

func TestAbortThatIsUndoneWithoutACallerIsWarnedOf(t *testing.T) {
	for _, sender := range []string{"a", "other"} {
		t.Run(sender, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(stepsApp(nil, repertoire{"arm": func(t *entity.Turn, _ *Account, _ string) (string, error) {
					entity.SendAfter(t, 5*time.Second, "a", stopByTimer{Cents: 1})
					return "", nil
				}}, entity.Applies[stopByTimer]()))
				b.do(entity.Telling(sender, act{Name: "arm"}))
				b.peek("a", act{"nap", "50s"})
				pass(10 * time.Second)
				wantIn(t, "the problems", b.allProblems(), "stopByTimer", "stopped nothing", "must not change")
			})
		})
	}
}

// The service may have had its effect, and only its responses are lost.
func TestCallOfAReceiverIsInDoubtAfterItsSenderWasAborted(t *testing.T) {
	for _, way := range [][]string{{"a", "b"}, {"a", "b", "c"}} {
		t.Run(fmt.Sprint(way), func(t *testing.T) {
			inBubble(t, func(_ *testing.T, b *branch) {
				b.open(methodApp(func(t *entity.Turn) error {
					for i, id := range way[:len(way)-1] {
						if id == t.ID() {
							return awaitStep(t, way[i+1], act{Name: "do"})
						}
					}
					return callAndVoid("down")(t)
				}))
				answer := b.peek("a", act{Name: "do"})
				b.abort("stop")
				pass(20 * time.Second)
				b.wantFate(fate{answer: "stop", stock: 1}, answer())
			})
		})
	}
}

// The compensation of each a goes to its b, directly or by way of a third entity. That b waits for a.
func TestCycleSparesACompensation(t *testing.T) {
	for _, undo := range []string{"write", "relay"} {
		t.Run(undo, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(stepsApp(nil, repertoire{"regret": func(t *entity.Turn, _ *Account, n string) (string, error) {
					_ = t.Sleep(30 * time.Second)
					onFailure(t, func() {
						if undo == "write" {
							_ = awaitStep(t, "b"+n, write("undone"))
						} else {
							_ = awaitStep(t, "c"+n, act{"relay", "b" + n})
						}
					})
					return "", errFunds
				}, "relay": func(t *entity.Turn, _ *Account, to string) (string, error) {
					return "", awaitStep(t, to, write("undone"))
				}, "go on": func(t *entity.Turn, _ *Account, n string) (string, error) {
					_ = awaitStep(t, "log", write(n))
					return "", awaitStep(t, "a"+n, write("second step"))
				}}))
				const pairs = 16
				for n := range pairs {
					b.peek(fmt.Sprint("a", n), act{"regret", fmt.Sprint(n)})
					b.peek(fmt.Sprint("b", n), act{"go on", fmt.Sprint(n)})
				}
				pass(40 * time.Second)
				for n := range pairs {
					b.wantResults(fmt.Sprint("b", n), "undone")
				}
			})
		})
	}
}

func TestCompensationThatHasFailedIsWarnedOf(t *testing.T) {
	for name, f := range map[string]fate{
		"its error is ignored": {"halted", 0, "could not compensate", func(t *entity.Turn) error {
			onFailure(t, func() { _ = refusedStep(t) })
			return errHalted
		}},
		"it succeeds next time": {"halted", 0, "", func(t *entity.Turn) error {
			onFailure(t, func() {
				_ = refusedStep(t)
				_ = awaitStep(t, "b", credit{5})
				_ = refusedStep(t)
			})
			return errHalted
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(_ *testing.T, b *branch) {
				b.open(methodApp(f.do))
				answer := b.peek("a", act{Name: "do"})
				pass(5 * time.Second)
				b.wantFate(f, answer())
			})
		})
	}
}

// The ids of two calls of one type depend on their order, which Sheaf examines with further runs.
func TestSlowMethodDoesNotTimeOutForItsDryRuns(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(stepsApp(nil, repertoire{"pay": func(t *entity.Turn, a *Account, _ string) (string, error) {
			<-time.After(300 * time.Millisecond)
			a.Cents++
			entity.CallStep(t, payment{"tea"}).Stays()
			return entity.CallStep(t, payment{"cup"}).Stays().Wait()
		}}))
		_, err := b.in.Attach(t.Context(), "log", &backlog{[]entity.Event{entity.Telling("a", act{Name: "pay"})}})
		must(t, err)
		pass(40 * time.Second)
		want(t, "the cents", b.account("a").Cents, 1)
	})
}
