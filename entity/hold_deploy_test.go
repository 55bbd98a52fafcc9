//go:build slow

package entity_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

func TestOperationsOnTheStoreKeepHolders(t *testing.T) {
	for name, operation := range map[string]func(operator) (lifecycle.Outcome, error){
		"restore":  func(o operator) (lifecycle.Outcome, error) { return o.restore("", false) },
		"fork":     func(o operator) (lifecycle.Outcome, error) { return o.fork("", false) },
		"rollback": func(o operator) (lifecycle.Outcome, error) { return o.rollBack(noon, false) },
		"rescale":  operator.rescale,
		"adopt":    operator.adopt,
		"import":   operator.exportAndImport,
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				first := firstBuying(1, usualBuying)
				b.open(first)
				b.giveUpOn("a", act{Name: "buy"})
				b.giveUpOn("a", write("queued"))
				_, err := b.in.Pin(t.Context(), noon)
				must(t, err)
				must(t, b.in.Close(t.Context()))
				_, err = operation(operator{b})
				must(t, err)
				bad := firstBuying(2, func(t *entity.Turn, _ func(int)) error { return restOfBuying(t) })
				wantIn(t, "the check", fmt.Sprint(b.check(bad)), "cannot follow")
				b.open(first)
				pass(2 * time.Minute)
				b.wantResults("a", "bought with version 1, queued")
			})
		})
	}
}

func TestReleaseIsJudgedRightAfterTheFirstHold(t *testing.T) {
	for _, d := range []time.Duration{0, 50 * time.Millisecond, 150 * time.Millisecond, 400 * time.Millisecond} {
		t.Run(fmt.Sprint(d), func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(firstBuying(1, usualBuying))
				_, err := b.sender.Send(t.Context(), entity.Telling("a", act{Name: "buy"}))
				must(t, err)
				pass(d)
				must(t, b.in.Close(t.Context()))
				bad := firstBuying(2, func(t *entity.Turn, _ func(int)) error { return restOfBuying(t) })
				wantIn(t, "the error", fmt.Sprint(b.tryOpen(bad)), "cannot follow")
			})
		})
	}
}

func TestNewFieldExcusesNoChangeOfAZeroField(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(firstBuying(1, func(t *entity.Turn, quote func(int)) error {
			quote(0)
			return restOfBuying(t)
		}))
		b.giveUpOn("a", act{Name: "buy"})
		err := b.check(buyingWithANewField(6))
		wantIn(t, "the check", fmt.Sprint(err), "cannot follow", "another value in the field Euros")
	})
}

func TestResultBehindARunningStepIsJudged(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		all := func(quote func(*entity.Turn) func()) func(*entity.Turn) error {
			return func(t *entity.Turn) error {
				slow, wait := entity.AskStep(t, "slow", act{"nap", "1m"}).Stays(), quote(t)
				_, err := slow.Wait()
				wait()
				return err
			}
		}
		{
			type quote struct{ Quoting[priceV1] }
			b.open(buying(1, all(func(t *entity.Turn) func() {
				s := entity.AskStep(t, "shop", quote{}).Stays()
				return func() { _, _ = s.Wait() }
			}), entity.Answers[quote]()))
		}
		b.giveUpOn("a", act{Name: "buy"})
		must(t, b.in.Close(t.Context()))
		type price struct{ Pennies int }
		type quote struct{ Quoting[price] }
		err := b.tryOpen(buying(2, all(func(t *entity.Turn) func() {
			s := entity.AskStep(t, "shop", quote{}).Stays()
			return func() { _, _ = s.Wait() }
		}), entity.Answers[quote]()))
		wantIn(t, "the error", fmt.Sprint(err), "the reply of")
	})
}

func TestOrderLetsAReleaseOpenThatCannotFollowItsCommand(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(firstBuying(1, usualBuying))
		b.giveUpOn("a", act{Name: "buy"})
		must(t, b.in.Close(t.Context()))
		operator{b}.orderSort("a", pending.Holding, "")
		b.open(firstBuying(2, func(t *entity.Turn, _ func(int)) error { return restOfBuying(t) }))
		pass(5 * time.Second)
		want(t, "the pending items", len(operator{b}.items("a")), 0)
	})
}
