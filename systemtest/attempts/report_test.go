//go:build slow

package attempts_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type (
	ask    struct{}
	leave  struct{ Deletes bool }
	prompt struct{ Text string }
	odd    struct{ Does string }
	stray  struct{ odd }
)

func (ask) Apply(t *entity.Turn, chat *Chat) error {
	entity.Call(t, prompt{Text: "one two three"})
	chat.Call = t.CallID()
	return nil
}

func (c leave) Apply(t *entity.Turn, chat *Chat) error {
	if c.Deletes {
		t.Delete()
	} else {
		t.CancelCall(chat.Call)
	}
	return nil
}

func (prompt) Done(_ *entity.Turn, chat *Chat, result string, err error) {
	chat.End = fmt.Sprintln(result, len(chat.Draft), slices.Compact(slices.Clone(chat.Draft)), err)
}

func (c odd) Apply(t *entity.Turn, _ *Chat) error {
	switch c.Does {
	case "panic":
		panic("a bug")
	case "until":
		return t.Until(true, time.Hour)
	case "part":
		return entity.ContinueApply(t, nap{})
	case "sleep":
		return t.Sleep(time.Second)
	}
	return errors.New("over quota")
}

func echo(ctx context.Context, _ string, p prompt) (string, error) {
	if err := entity.Report(ctx, newDraft{}); err != nil {
		return "", err
	}
	for _, text := range strings.Fields(p.Text) {
		if err := entity.Report(ctx, word{Text: text}); err != nil {
			return "", err
		}
	}
	return "complete", nil
}

type word struct{ Text string }

func (w word) Apply(_ *entity.Turn, chat *Chat) error {
	chat.Draft = append(chat.Draft, w.Text)
	return nil
}

type newDraft struct{}

func (newDraft) Apply(_ *entity.Turn, chat *Chat) error {
	chat.Draft = nil
	return nil
}

// repeat reports one word many times, and returns it.
func repeat(ctx context.Context, text string, times int, pause time.Duration) (string, error) {
	for i := range times {
		if i == 0 {
			_ = entity.Report(ctx, newDraft{}) // the next report returns its error
		}
		if err := entity.Report(ctx, word{text}); err != nil {
			return "", err
		}
		pass(pause)
	}
	return text, nil
}

func streaming(function func(context.Context) (string, error)) app {
	asStep := func(t *entity.Turn) (string, error) { return entity.CallStep(t, prompt{}).Undo(nil).Wait() }
	try := func(ctx context.Context, _ string, _ prompt) (string, error) { return function(ctx) }
	return newApp(asStep, entity.Applies[ask](), entity.Applies[leave](), entity.Applies[word](),
		entity.Applies[newDraft](), entity.Applies[odd](),
		entity.Calls(try, entity.CallLimits{Timeout: 2 * time.Minute}))
}

func echoing() app {
	return streaming(func(ctx context.Context) (string, error) { return echo(ctx, "", prompt{"a b"}) })
}

// end returns what Done has seen.
func end(t *testing.T, in *instance) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	chat, err := entity.Await(ctx, in, "a", func(c *Chat) bool { return c.End != "" })
	must(t, err)
	return strings.TrimSpace(chat.End)
}

func TestAttemptsDoNotMixAfterAFailover(t *testing.T) {
	for name, fail := range failovers() {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				var attempts atomic.Int32
				c := sheaftest.NewCluster(t, streaming(func(ctx context.Context) (string, error) {
					return repeat(ctx, fmt.Sprint("try", attempts.Add(1)), 30, time.Second)
				}), 3)
				old := coordinator(t, c)
				in := c.Member((old + 1) % 3)
				must(t, entity.Tell(t.Context(), in, "a", ask{}))
				pass(3 * time.Second)
				fail(c, old)
				pass(20 * time.Second)
				c.Heal()
				got := end(t, in)
				want(t, "the end", got, fmt.Sprintf("try%d 30 [try%[1]d] <nil>", max(2, attempts.Load())))
			})
		})
	}
}

func TestOutcomeNeverFollowsTheReportsOfALaterAttempt(t *testing.T) {
	for _, words := range []int{0, 2} {
		t.Run(fmt.Sprint(words, " old words"), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				var attempts atomic.Int32
				c := sheaftest.NewCluster(t, streaming(func(ctx context.Context) (string, error) {
					if attempts.Add(1) > 1 {
						return repeat(ctx, "new", 20, 3*time.Second)
					}
					defer pass(30 * time.Second)
					return repeat(ctx, "old", words, 0)
				}), 3)
				old := coordinator(t, c)
				in := c.Member((old + 1) % 3)
				must(t, entity.Tell(t.Context(), in, "a", ask{}))
				pass(3 * time.Second)
				c.Cut(old)
				pass(20 * time.Second)
				c.Heal()
				want(t, "the end", end(t, in), "new 20 [new] <nil>")
			})
		})
	}
}

func TestReportsWaitBehindAHolder(t *testing.T) {
	for name, c := range map[string]struct {
		queued int
		hold   time.Duration
	}{
		"a backlog":          {50, 10 * time.Second},
		"a full queue":       {1100, 10 * time.Second},
		"beyond the Timeout": {0, 3 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				var attempts atomic.Int32
				in := open(t, streaming(func(ctx context.Context) (string, error) {
					pass(time.Second)
					return repeat(ctx, fmt.Sprint("try", attempts.Add(1)), 300, 0)
				}))
				p, err := in.Producer(t.Context(), "desk")
				must(t, err)
				events := []entity.Event{entity.Telling("a", ask{}), entity.Telling("a", nap{c.hold})}
				for range c.queued {
					events = append(events, entity.Telling("a", word{"queued"}))
				}
				for _, e := range events {
					_, err = p.Send(t.Context(), e)
					must(t, err)
				}
				got := end(t, in)
				want(t, "the end", got, fmt.Sprintf("try%d 300 [try%[1]d] <nil>", attempts.Load()))
				want(t, "the call was retried", attempts.Load() > 1, c.hold > 2*time.Minute)
			})
		})
	}
}

func TestFailedReportDecidesAboutItsAttempt(t *testing.T) {
	for name, c := range map[string]struct {
		report func(context.Context) error
		end    string
	}{
		"refusal":  {func(ctx context.Context) error { return entity.Report(ctx, odd{}) }, "over quota"},
		"panic":    {func(ctx context.Context) error { return entity.Report(ctx, odd{"panic"}) }, "a bug"},
		"step":     {func(ctx context.Context) error { return entity.Report(ctx, odd{"sleep"}) }, "cannot wait"},
		"until":    {func(ctx context.Context) error { return entity.Report(ctx, odd{"until"}) }, "cannot wait"},
		"part":     {func(ctx context.Context) error { return entity.Report(ctx, odd{"part"}) }, "cannot wait"},
		"unlisted": {func(ctx context.Context) error { return entity.Report(ctx, stray{}) }, "list it"},
		"kind":     {func(ctx context.Context) error { return entity.Report(ctx, book{}) }, "entity.Tell"},
		"passes":   {func(ctx context.Context) error { return entity.Report(ctx, stop{}) }, "method Passes"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				in := open(t, streaming(func(ctx context.Context) (string, error) {
					if entity.Try(ctx) > 1 {
						return "retried", nil
					}
					_ = entity.Report(ctx, word{Text: "before"})
					_ = c.report(ctx)
					_ = entity.Report(ctx, word{Text: "after"})
					return "careless", nil
				}))
				must(t, entity.Tell(t.Context(), in, "a", ask{}))
				wantIn(t, end(t, in), c.end)
				wantIn(t, end(t, in), entity.ErrGaveUp.Error()) // the function has done its work
			})
		})
	}
}

func TestRetryWithoutAWordLeavesNoDraft(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		in := open(t, streaming(func(ctx context.Context) (string, error) {
			if entity.Try(ctx) > 1 {
				return echo(ctx, "", prompt{})
			}
			_, err := echo(ctx, "", prompt{"half an"})
			return "", errors.Join(err, errors.New("it has broken off"))
		}))
		must(t, entity.Tell(t.Context(), in, "a", ask{}))
		want(t, "the end", end(t, in), "complete 0 [] <nil>")
	})
}

func TestCancelFailsReportsAndDeleteDropsThem(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		for _, deletes := range []bool{false, true} {
			returned := make(chan error, 1)
			in := open(t, streaming(func(ctx context.Context) (string, error) {
				_, err := repeat(ctx, "word", 5, 2*time.Second)
				returned <- err
				return "", err
			}))
			must(t, entity.Tell(t.Context(), in, "a", ask{}))
			pass(time.Second)
			must(t, entity.Tell(t.Context(), in, "a", leave{deletes}))
			want(t, "the function has succeeded", <-returned == nil, deletes)
			chat, err := entity.Get[Chat](t.Context(), in, "a")
			want(t, "the entity is gone", errors.Is(err, entity.ErrNotFound), deletes)
			want(t, "it has late words", len(chat.Draft) > 1, false)
		}
	})
}

func TestReportWakesAPostponedCommand(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		in, began := open(t, streaming(func(ctx context.Context) (string, error) {
			return repeat(ctx, "word", 4, 5*time.Second)
		})), time.Now()
		must(t, entity.Tell(t.Context(), in, "a", ask{}))
		must(t, entity.Tell(t.Context(), in, "a", await{Words: 2}))
		want(t, "the wait", time.Since(began).Truncate(5*time.Second), 5*time.Second)
		want(t, "the end", end(t, in), "word 4 [word] <nil>")
	})
}

func TestReportNeedsACall(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		wantIn(t, entity.Report(t.Context(), word{}), "CallContext")
		in := open(t, echoing())
		wantIn(t, fmt.Sprint(entity.Ask(t.Context(), in, "a", run{})), "with entity.Call")
		must(t, entity.Tell(t.Context(), in, "a", ask{}))
		want(t, "the end", end(t, in), "complete 2 [a b] <nil>")
	})
}

func TestFunctionReadsThroughItsInstance(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		read := func(ctx context.Context) (string, error) {
			chat, err := entity.Get[Chat](ctx, entity.InstanceOf[kinds](ctx), "a")
			return fmt.Sprint(chat.Draft), err
		}
		in := open(t, streaming(read))
		must(t, entity.Tell(t.Context(), in, "a", word{Text: "history"}))
		wantIn(t, fmt.Sprint(entity.Ask(t.Context(), in, "a", run{})), "[history]")
		wantIn(t, fmt.Sprint(read(sheaftest.NewEntity[Chat](t, echoing(), "a").CallContext(in))), "[history]")
	})
}

func TestUnitTestTakesReports(t *testing.T) {
	chat := sheaftest.NewEntity[Chat](t, echoing(), "ann")
	_, err := echo(chat.CallContext(nil), "call 1", prompt{Text: "good morning"})
	must(t, err)
	want(t, "the draft", fmt.Sprint(chat.State.Draft), "[good morning]")

	ctx := chat.CallContext(nil)
	wantIn(t, entity.Report(ctx, odd{}), "over quota")
	wantIn(t, entity.Report(ctx, word{}), "over quota")
}
