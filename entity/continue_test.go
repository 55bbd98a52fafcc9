//go:build slow

package entity_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// sloppy declares its method Failed wrongly.
type sloppy struct{}

func (sloppy) Answer(*entity.Turn, *Account) (string, error) { return "", nil }
func (sloppy) Failed(*entity.Turn, error)                    {}

// laterNote is a part of another kind.
type laterNote struct{ note }

func (laterNote) Failed(*entity.Turn, *Ledger, error) {}

func TestOpenRefusesAMisdeclaredFailed(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		wantIn(t, "the refusal", fmt.Sprint(b.tryOpen(claimsApp(nil, entity.Answers[sloppy]()))), "must be Failed(")
	})
}

func TestMisuseOfUntilAndContinueShowsTheRightForm(t *testing.T) {
	effects := map[string]func(*entity.Turn, *Account){
		"changed the state":  func(_ *entity.Turn, a *Account) { a.Cents++ },
		"sent a command":     func(t *entity.Turn, _ *Account) { entity.Send(t, "b", credit{1}) },
		"cancelled a call":   func(t *entity.Turn, _ *Account) { entity.Call(t, payment{}) },
		"started a step":     func(t *entity.Turn, _ *Account) { entity.TellStep(t, "b", credit{1}).Stays() },
		"deleted the entity": func(t *entity.Turn, _ *Account) { t.Delete() },
		"called Until":       func(t *entity.Turn, _ *Account) { _ = t.Until(true, 0) },
	}
	wrongParts := map[string]func(*entity.Turn) (string, error){
		"waits for a string": func(t *entity.Turn) (string, error) { return "", entity.ContinueApply(t, write("next")) },
		"another kind":       func(t *entity.Turn) (string, error) { return "", entity.ContinueApply(t, laterNote{}) },
		"a reply of its own": func(t *entity.Turn) (string, error) {
			_, err := entity.Continue(t, write("next"))
			return "mine", err
		},
	}
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(claimsApp(repertoire{
			"before Until": func(t *entity.Turn, a *Account, effect string) (string, error) {
				effects[effect](t, a)
				return "", t.Until(true, time.Hour)
			},
			"after Continue": func(t *entity.Turn, a *Account, effect string) (string, error) {
				defer effects[effect](t, a)
				return entity.Continue(t, write("next"))
			},
			"part": func(t *entity.Turn, _ *Account, name string) (string, error) { return wrongParts[name](t) },
		}, entity.Applies[laterNote]()))
		b.do(entity.Telling("old", credit{1}))
		for _, id := range []string{"new", "old"} {
			for effect := range effects {
				for _, when := range []string{"before Until", "after Continue"} {
					_, err := b.ask(id, act{when, effect})
					wantIn(t, "the error", fmt.Sprint(err), effect, when, "return entity.Continue(")
				}
			}
			for name := range wrongParts {
				_, err := b.ask(id, act{"part", name})
				wantIn(t, "the error", fmt.Sprint(err), name)
			}
			b.wantResults(id, "")
		}
		want(t, "the cents", b.account("new").Cents+b.account("old").Cents+b.account("b").Cents, 1)
	})
}

// I29.
func TestStuckPartHoldsItsEntityAfterTheCommit(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(claimsApp(nil))
		b.sendAll(crediting(1), entity.Asking("a", booking{claim{Name: "seat", Bug: bugOf(t)}}),
			entity.Telling("a", write("later")))
		b.wantResults("a", "booked")
		wantIn(t, "the problems", b.problems(), "holds entity", "a bug")
		mend(t)
		b.restart(claimsApp(nil), time.Minute)
		pass(time.Second)
		b.wantResults("a", "booked, seat, later")
	})
}

func TestFailedPartIsCleanedUpAndItsSenderGetsTheFirst(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(claimsApp(repertoire{
			"send": func(t *entity.Turn, _ *Account, _ string) (string, error) {
				entity.Send(t, "a", booking{claim{Name: "seat", Cents: 1, Limit: time.Second}})
				return "", nil
			},
			"go on": func(t *entity.Turn, _ *Account, next string) (string, error) {
				return entity.Continue(t, act{Name: next})
			},
			"busy":  func(*entity.Turn, *Account, string) (string, error) { return "", entity.ErrBusy },
			"wordy": func(*entity.Turn, *Account, string) (string, error) { return strings.Repeat("x", 65<<10), nil },
		}))
		b.do(entity.Telling("b", act{Name: "send"}))
		pass(3 * time.Second)
		b.wantResults("a", "booked, seat failed true")
		b.wantResults("b", "refused seat")
		want(t, "the problems", b.problems(), "")

		_, err := b.ask("c", act{"go on", "busy"})
		want(t, "a retry is invited", err == nil || errors.Is(err, entity.ErrBusy), false)
		_, err = b.ask("c", act{"go on", "wordy"})
		wantError(t, err, sheaf.ErrTooLarge)
	})
}

func TestAbortAndWithdrawalReachLaterParts(t *testing.T) {
	seat := claim{Name: "seat", Cents: 1}
	for name, c := range map[string]struct {
		cleaned string
		before  func(*entity.Turn) error
	}{
		"ignored error": {"a", func(t *entity.Turn) error { return t.Sleep(time.Minute) }},
		"last steps": {"a", func(t *entity.Turn) error {
			entity.TellStep(t, "b", act{"nap", "9s"}).Stays()
			return nil
		}},
		"postponed receiver":    {"b", func(t *entity.Turn) error { return awaitStep(t, "b", booking{seat}) }},
		"compensating receiver": {"b", func(t *entity.Turn) error { return awaitStep(t, "b", act{Name: "undo"}) }},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				b.open(claimsApp(repertoire{
					"do": func(t *entity.Turn, _ *Account, _ string) (string, error) {
						_ = c.before(t)
						return entity.Continue(t, seat)
					},
					"undo": func(t *entity.Turn, _ *Account, _ string) (string, error) {
						_ = awaitStep(t, "c", Transfer{To: "d", Cents: 5})
						_ = t.Sleep(9 * time.Second)
						return entity.Continue(t, seat)
					},
				}))
				answer := b.begin("a", act{Name: "do"})
				want(t, "it is aborted", b.abort("enough"), true)
				wantIn(t, "the answer", answer(), "enough")
				wantIn(t, "the results", fmt.Sprint(b.account(c.cleaned).Results), "seat failed false")
			})
		})
	}
}

func TestLaterPartGivesWayInACycleAndKeepsItsCaller(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(claimsApp(repertoire{
			"begin": func(t *entity.Turn, _ *Account, to string) (string, error) {
				return entity.Continue(t, act{"give", to})
			},
			"give": func(t *entity.Turn, _ *Account, to string) (string, error) {
				_ = t.Sleep(3 * time.Second)
				return entity.AskStep(t, to, write(t.ID())).Stays().Wait()
			},
		}))
		first, second := b.begin("a", act{"begin", "b"}), b.begin("b", act{"begin", "a"})
		want(t, "the answers", first()+second(), "ab")
	})
}

func TestRunOfAScheduleLastsThroughItsPartsAndWaits(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(claimsApp(repertoire{
			"plan": func(t *entity.Turn, _ *Account, _ string) (string, error) {
				return "", entity.Repeat(t, "rent", entity.Schedule{Every: time.Minute}, act{Name: "run"})
			},
			"run": func(t *entity.Turn, _ *Account, _ string) (string, error) {
				_ = t.Until(true, 0)
				return entity.Continue(t, act{"check", fmt.Sprint(t.Due())})
			},
			"check": func(t *entity.Turn, _ *Account, due string) (string, error) {
				return entity.Continue(t, booking{claim{Name: fmt.Sprint(due == fmt.Sprint(t.Due())), Cents: 1}})
			},
		}))
		b.do(entity.Telling("a", act{Name: "plan"}))
		pass(200 * time.Second)
		b.wantResults("a", "booked")
		b.do(crediting(1))
		pass(time.Minute)
		b.wantResults("a", "booked, true, booked")
	})
}

func TestEndlessLoopsOfPartsEnd(t *testing.T) {
	slowtest.Costly(t)
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(claimsApp(repertoire{
			"spin": func(t *entity.Turn, _ *Account, _ string) (string, error) {
				return entity.Continue(t, act{Name: entity.Remember(t, "spin")}) // a value is no step
			},
			"volley": func(t *entity.Turn, a *Account, side string) (string, error) {
				if err := t.Until(a.Cents%2 == len(side), time.Minute); err != nil {
					return "", err
				}
				a.Cents++
				return entity.Continue(t, act{"volley", side})
			},
		}))
		wantError(t, b.try(entity.Asking("a", act{Name: "spin"})), sheaf.ErrTooLarge)
		ping, pong := b.launch(entity.Asking("a", act{"volley", ""})), b.launch(entity.Asking("a", act{"volley", "x"}))
		wantError(t, errors.Join(ping(), pong()), sheaf.ErrTooLarge)
	})
}
