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
