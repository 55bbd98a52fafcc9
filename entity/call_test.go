package entity_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/sheaftest"
)

var errDown = errors.New("the service is down")

func neverAnswers(ctx context.Context, _ string, _ int) (string, error) {
	<-ctx.Done()
	return "", ctx.Err()
}

func wire(id string, memos ...string) entity.Event { return entity.Telling(id, Wire{Memos: memos}) }

func wantProblem(t *testing.T, b *branch, text string) {
	t.Helper()
	all := b.in.Status().Problems
	if text == "" && len(all) > 0 || text != "" && (len(all) != 1 || all[0].Kind != api.ProblemCall || !strings.Contains(all[0].Err.Error(), text)) {
		t.Errorf("got the problems %v, want %q", all, text)
	}
}

func TestSlowCallDelaysNoOther(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &service{behave: func(ctx context.Context, memo string, try int) (string, error) {
			if memo == "hangs" && try == 1 {
				return neverAnswers(ctx, memo, try)
			}
			<-time.After(200 * time.Millisecond)
			return "ok", nil
		}}
		app := bank(s, entity.CallLimits{})
		app.Outputs = nil // as by a program that lists its own
		b.open(app)
		b.do(wire("a", "hangs", "quick"), wire("b", slices.Repeat([]string{"many"}, 500)...))
		want(t, "a refused command", errors.Is(b.try(entity.Telling("c", Wire{Memos: []string{"never"}, Fail: true})), errFunds), true)
		pass(250 * time.Millisecond)
		want(t, "after the time of one call", fmt.Sprint(b.account("a").Results, len(b.account("b").Results)), "[quick: ok] 500")
		pass(time.Minute)
		want(t, "after the deadline", fmt.Sprint(b.account("a").Results), "[quick: ok hangs: ok]")
		want(t, "calls and tries", fmt.Sprint(s.counts()), "502 503")
		wantProblem(t, b, "")
	})
}

func TestFailingCallIsAProblemUntilItSucceeds(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		var mended atomic.Bool
		s := &service{behave: func(_ context.Context, memo string, try int) (string, error) {
			switch {
			case memo == "good" || mended.Load():
				return "ok", nil
			case try == 1:
				panic("oops")
			}
			return "", errDown
		}}
		b.open(bank(s, entity.CallLimits{}))
		b.do(wire("a", "bad"))
		pass(10 * time.Minute)
		b.do(wire("b", "good"))
		pass(time.Second)
		wantProblem(t, b, `of entity "Account/a": the service is down`)
		if _, tries := s.counts(); tries < 25 || tries > 35 {
			t.Errorf("got %d tries in ten minutes, want one in 16 to 32 s, and five before", tries)
		}
		mended.Store(true)
		pass(33 * time.Second)
		want(t, "the results", fmt.Sprint(b.account("a").Results), "[bad: ok]")
		wantProblem(t, b, "")
	})
}

func TestFinalFailureReachesTheEntityOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &service{behave: func(_ context.Context, memo string, _ int) (string, error) {
			if memo == "declined" {
				return "", fmt.Errorf("pay: %w", entity.Final(errFunds))
			}
			return "", errDown
		}}
		b.open(bank(s, entity.CallLimits{GiveUpAfter: 1400 * time.Millisecond}))
		b.do(wire("a", "declined", "down"))
		pass(2 * time.Minute)
		want(t, "the results", fmt.Sprint(b.account("a").Results), "[declined: failed, pay: not enough money down: unknown, gave up: the service is down]")
		want(t, "calls and tries", fmt.Sprint(s.counts()), "2 3")
		wantProblem(t, b, "")
	})
}

func TestCloseEndsCallsAndTheNextStartMakesThem(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := &service{behave: func(ctx context.Context, memo string, try int) (string, error) {
			if try == 1 {
				_, err := neverAnswers(ctx, memo, try)
				return "", entity.Final(err)
			}
			return "ok", nil
		}}
		app := bank(s, entity.CallLimits{Parallel: 1, GiveUpAfter: time.Minute})
		b.open(app)
		b.do(wire("a", "x"))
		pass(time.Second)
		must(t, b.in.Close(t.Context()))
		pass(2 * time.Minute) // its time has passed, but the try may have had its effect
		b.open(app)
		pass(time.Second)
		want(t, "the results", fmt.Sprint(b.account("a").Results), "[x: ok]")
		want(t, "calls and tries", fmt.Sprint(s.counts()), "1 2")
	})
}

func TestFunctionThatIgnoresItsContextIsGivenUpAndNamed(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		release, began := make(chan struct{}), time.Now()
		defer close(release)
		b.open(bank(&service{behave: func(_ context.Context, memo string, _ int) (string, error) {
			if memo == "deaf" {
				<-release
			} else if time.Since(began) < 12*time.Second {
				return "", errDown
			}
			return "ok", nil
		}}, entity.CallLimits{GiveUpAfter: time.Minute}))
		b.do(wire("a", "deaf"), wire("b", "flaky"))
		pass(12 * time.Second)
		wantProblem(t, b, "one of about 2")
		pass(17 * time.Second)
		wantProblem(t, b, `"Account/a": its try has not returned yet`)
		pass(time.Minute)
		want(t, "the results", fmt.Sprint(b.account("a").Results), "[deaf: unknown, gave up: its function has not returned within 30s: pass the context on]")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.in.Close(ctx); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), "Account/a") {
			t.Errorf("got %v, want that the entity is named", err)
		}
	})
}

// The program crashes before it has taken the notice of a call, and its store is rescaled.
func TestRewriteAsksNothingOfTheOperatorAndKeepsCalls(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		app := bank(&service{behave: func(context.Context, string, int) (string, error) { return "ok", nil }}, entity.CallLimits{})
		deaf := app
		deaf.Outputs = slices.Clone(app.Outputs)
		deaf.Outputs[0].Emit = func(context.Context, []merger.Encoded) error { return errDown }
		b.open(deaf)
		b.do(wire("a", "x"))
		b.crash()
		store, err := lifecycle.Open(t.Context(), b.objects)
		must(t, err)
		done, err := lifecycle.Rewrite(t.Context(), store, "test", lifecycle.RewriteOptions{Capacity: 3})
		must(t, err)
		want(t, "steps for sinks", len(done.Sinks)+len(done.Lacks), 0)
		b.vnodes = 3
		b.open(app)
		pass(2 * time.Second)
		want(t, "the results", fmt.Sprint(b.account("a").Results), "[x: ok]")
	})
}

// Members crash and are cut off, while the service refuses tries, hangs and loses its responses.
func TestEachCallHasOneIDAndOneResultInACluster(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	seeds := uint64(4)
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds {
		synctest.Test(t, func(t *testing.T) {
			s := &service{behave: func(ctx context.Context, memo string, try int) (string, error) {
				switch n := len(memo) + try + int(memo[len(memo)-1]); {
				case n%5 == 0:
					return neverAnswers(ctx, memo, try)
				case n%3 == 0:
					return "", errDown
				}
				return "ok", nil
			}}
			c, random, memos := sheaftest.NewCluster(t, bank(s, entity.CallLimits{Timeout: 2 * time.Second}), 3), rand.New(rand.NewPCG(seed, 0)), []string{}
			for i := range 60 {
				id, memo := fmt.Sprint(random.IntN(5)), fmt.Sprint("m", i)
				memos = append(memos, memo+": ok")
				c.Send(entity.Asking(id, Deposit{10}), wire(id, memo), entity.Telling(id, Transfer{To: "heir", Cents: 1, After: time.Duration(i%3) * time.Second}))
				switch pass(time.Duration(random.IntN(300)) * time.Millisecond); i % 12 {
				case 3, 7:
					member := random.IntN(3)
					c.Crash(member)
					c.Start(member)
				case 9:
					c.Cut(random.IntN(3))
					pass(3 * time.Second)
					c.Heal()
				}
			}
			pass(3 * time.Minute)
			states, cents, results := c.States(), 0, []string{}
			for _, state := range states {
				if a := state.Of.Account; a != nil {
					cents, results = cents+a.Cents, append(results, a.Results...)
				}
				want(t, "what is pending", state.Pending.Len(), 0)
			}
			calls, _ := s.counts()
			want(t, "money, that of the heir, and ids", fmt.Sprint(cents, states["Account/heir"].Of.Account.Cents, calls), "600 60 60")
			want(t, "the results", fmt.Sprint(slices.Sorted(slices.Values(results))), fmt.Sprint(slices.Sorted(slices.Values(memos))))
		})
	}
}
