//go:build slow

package entity_test

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// The second step finds the call and the timer of the first in its draft, and then runs twice.
func TestStepsToOneEntityDrawTheirOwnNumbers(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := slowService(time.Second, nil)
		b.open(dealing(s, repertoire{"book": func(t *entity.Turn, a *Account, plan string) (string, error) {
			entity.Call(t, payment{"fee"})
			a.Standing = entity.SendAfter(t, time.Minute, "log", credit{1})
			_, err := runSteps(t, a, plan)
			return fmt.Sprint(a.Standing), err
		}}))
		reply, err := b.deal("teller", "run", "a:book a:book:b:add:1")
		must(t, err)
		first, second, _ := strings.Cut(reply, " ")
		want(t, "the timers have one number", first == second, false)

		pass(2 * time.Minute)
		calls, _ := s.counts()
		want(t, "the ids of calls", calls, 2)
		b.wantCents("log=2 b=1")
	})
}

func TestStepWhoseResultHasNoRoomDoesNotLand(t *testing.T) {
	const steps = 270
	acts := repertoire{
		"bulky": func(_ *entity.Turn, a *Account, cents string) (string, error) {
			a.Cents += len(cents)
			return strings.Repeat("x", 63<<10), nil
		},
		"tolerant": func(t *entity.Turn, _ *Account, cents string) (string, error) {
			var all []entity.Step[string]
			for i := range steps {
				all = append(all, stepTo(t, fmt.Sprint(i, ":bulky:", cents)))
			}
			for _, step := range all {
				_ = errorOf(step)
			}
			return "done", nil
		},
	}
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, acts))
		b.wantDeal("teller", "tolerant", "", "done") // a reader loses only its result
		for _, d := range []deal{{"tolerant", "1"}, {"run", "c:tolerant:1"}} {
			wantError(t, b.try(entity.Telling("teller", d)), sheaf.ErrTooLarge)
		}
		for i := range steps {
			b.wantCents(fmt.Sprint(i, "=0"))
		}
		b.wantNoWork()
	})
}

func TestStepThatCannotBeginFailsItsTransaction(t *testing.T) {
	large := write(strings.Repeat("x", 600<<10))
	for name, c := range map[string]struct {
		do      func(*entity.Turn)
		commits bool
	}{
		"without a Wait": {do: func(t *entity.Turn) { entity.TellStep(t, "secret", large) }},
		"beside a refusal that is heard": {do: func(t *entity.Turn) {
			entity.TellStep(t, "secret", large)
			_ = errorOf(stepTo(t, "b:add:-1"))
		}},
		"in a round that is too long": {do: func(t *entity.Turn) {
			for range 1000 {
				stepTo(t, "secret:add:1")
			}
			_ = errorOf(stepTo(t, "b:add:1"))
		}},
		"with a Wait": {commits: true, do: func(t *entity.Turn) { _ = errorOf(entity.TellStep(t, "secret", large)) }},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(dealing(nil, repertoire{"do": func(t *entity.Turn, _ *Account, _ string) (string, error) {
					err := errorOf(stepTo(t, "a:add:1"))
					c.do(t)
					return "", err
				}}))
				_, err := b.deal("teller", "do", "")
				if c.commits {
					must(t, err)
					b.wantCents("a=1")
					return
				}
				wantError(t, err, sheaf.ErrTooLarge)
				want(t, "the refusal names another entity", strings.Contains(fmt.Sprint(err), "secret"), false)
				b.wantCents("a=0 b=0 secret=0")
				b.wantNoWork()
			})
		})
	}
}

func TestTransactionWithTooManyStepsLeavesNothing(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(dealing(nil, repertoire{"many": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			err := errorOf(stepTo(t, "a:add:1"))
			for range 2000 {
				stepTo(t, "b:add:1")
			}
			return "", err
		}}))
		_, err := b.deal("teller", "many", "")
		wantError(t, err, sheaf.ErrTooLarge)
		want(t, "it speaks of steps that stay", strings.Contains(fmt.Sprint(err), "not taken back"), false)
		b.wantCents("a=0 b=0")
		b.wantNoWork()
		want(t, "the problems", b.problems(), "")
	})
}

func TestOppositeTransfersBeginAnewOnlyAFewTimes(t *testing.T) {
	const transfers = 50
	inBubble(t, func(t *testing.T, b *branch) {
		var runs atomic.Int32
		b.open(dealing(nil, repertoire{"count": func(_ *entity.Turn, a *Account, _ string) (string, error) {
			runs.Add(1)
			a.Cents++
			return "", nil
		}}))
		var all sync.WaitGroup
		for i := range transfers {
			all.Go(func() {
				_, err := b.deal(fmt.Sprint(i), "run", []string{"a:count b:count", "b:count a:count"}[i%2])
				want(t, "the error", err, nil)
			})
		}
		all.Wait()
		if n := runs.Load(); n > 12*transfers {
			t.Errorf("%d transfers have run %d steps", transfers, n)
		}
		b.wantCents(fmt.Sprintf("a=%d b=%[1]d", transfers))
		b.wantNoWork()
	})
}
