//go:build slow

package entity_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// wireOut is a request to a [clearer]. With Voids it takes the call with that id back.
type wireOut struct {
	entity.Returns[string]
	Cents int
	Voids string
}

// clearer books each id once. Until a time its responses are lost, and afterwards it may refuse the ids that it knows.
type clearer struct {
	silentUntil    time.Time
	refusesRepeats bool

	mu     sync.Mutex // guards the fields below
	booked map[string]int
}

func newClearer(silentFor time.Duration) *clearer {
	return &clearer{silentUntil: time.Now().Add(silentFor), booked: map[string]int{}}
}

func (c *clearer) serve(ctx context.Context, id string, w wireOut) (string, error) {
	c.mu.Lock()
	_, isKnown := c.booked[id]
	if w.Voids != "" {
		c.booked[w.Voids] = 0
	} else if !isKnown {
		c.booked[id] = w.Cents
	}
	c.mu.Unlock()

	switch {
	case w.Voids == "" && time.Now().Before(c.silentUntil):
		<-ctx.Done()
		return "", ctx.Err()
	case isKnown && c.refusesRepeats:
		return "", entity.Final(errors.New("409"))
	}
	return "wired", nil
}

// String lists the cents of each id.
func (c *clearer) String() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	var all []int
	for _, cents := range c.booked {
		all = append(all, cents)
	}
	slices.Sort(all)
	return strings.Trim(fmt.Sprint(all), "[]")
}

// app has a method as the act "do".
func (c *clearer) app(do func(*entity.Turn, *Account) error) bankApp {
	acts := repertoire{"do": func(t *entity.Turn, a *Account, _ string) (string, error) { return "ok", do(t, a) }}
	return stepsApp(nil, acts, entity.Applies[credit](), entity.Answers[stopNow](),
		entity.Calls(c.serve, entity.CallLimits{Timeout: 10 * time.Second, GiveUpAfter: time.Minute}))
}

func wireStep(t *entity.Turn, cents int) entity.Step[string] {
	return entity.CallStep(t, wireOut{Cents: cents}).Stays().Within(5 * time.Second)
}

func wireAway(t *entity.Turn, a *Account) error {
	_ = errorOf(claimStock(t, "stock"))
	a.Cents -= 200
	return errorOf(wireStep(t, 200))
}

func TestCallInDoubtThatStaysIsAskedAgain(t *testing.T) {
	for name, meanwhile := range map[string]func(*branch, bankApp){
		"plain": func(*branch, bankApp) {},
		"crash": func(b *branch, app bankApp) {
			b.crash()
			b.open(app)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				bank := newClearer(3 * time.Minute) // longer than both of the call's limits
				app := bank.app(wireAway)
				b.open(app)
				b.peek("a", act{Name: "do"})
				pass(20 * time.Second)
				meanwhile(b, app)
				pass(2 * time.Minute)
				wantIn(t, "the problems", b.problems(), "wireOut")

				pass(2 * time.Minute)
				got := fmt.Sprint(b.account("a").Cents, " ", bank, " ", b.account("stock").Cents)
				want(t, "the account, the bank and the stock", got, "-200 200 1")
				want(t, "the pending items", len(operator{b}.items("")), 0)
			})
		})
	}
}

func TestOperatorEndsADoubtAndTheOtherStepsAreTakenBack(t *testing.T) {
	for name, c := range map[string]struct {
		silentFor time.Duration
		sort      pending.Sort
		warning   string
		do        func(*entity.Turn, *Account) error
	}{
		"the holder, while Sheaf asks": {time.Hour, pending.Holding, `of entity "Account/a"`, wireAway},
		"the call":                     {time.Hour, pending.Call, `of entity "Account/a"`, wireAway},
		"the service refuses":          {6 * time.Second, pending.Holding, "may have had its effect", wireAway},
		"the method has gone on": {
			time.Hour, pending.Holding, "may have had its effect",
			func(t *entity.Turn, a *Account) error { return errors.Join(wireAway(t, a), t.Sleep(time.Second)) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				bank := newClearer(c.silentFor)
				bank.refusesRepeats = true
				b.open(bank.app(c.do))
				outcome := b.launch(entity.Telling("a", act{Name: "do"}))
				pass(50 * time.Second)
				wantIn(t, "the problems", b.problems(), c.warning)
				want(t, "the stock", b.account("stock").Cents, 1)

				operator{b}.orderSort("a", c.sort, "by hand")
				wantError(t, outcome(), entity.ErrInDoubt)
				want(t, "the bank and the stock", fmt.Sprint(bank, " ", b.account("stock").Cents), "200 0")
			})
		})
	}
}

func TestIDComesAgainOnlyForTheRepeatOfADoubt(t *testing.T) {
	voidable := func(t *entity.Turn, void func() string) error {
		undo := func() { entity.CallStep(t, wireOut{Voids: void()}) }
		return errorOf(entity.CallStep(t, wireOut{Cents: 200}).Undo(undo).Within(5 * time.Second))
	}
	for name, c := range map[string]struct {
		books, answer string
		do            func(*entity.Turn) error
	}{
		"a loop": {"200", "ok", func(t *entity.Turn) error {
			for errorOf(wireStep(t, 200)) != nil {
				_ = t.Sleep(time.Second)
			}
			return nil
		}},
		"a fan-out": {"1 1 2", "ok", func(t *entity.Turn) error {
			for {
				first, second, third := wireStep(t, 1), wireStep(t, 2), wireStep(t, 1)
				if errors.Join(errorOf(first), errorOf(second), errorOf(third)) == nil {
					return nil
				}
			}
		}},
		"a call that stays waits after a step in between": {"200", stillWaits, func(t *entity.Turn) error {
			_ = errorOf(wireStep(t, 200))
			_ = errors.Join(t.Sleep(time.Minute), addStock(t, 1))
			return errorOf(wireStep(t, 200))
		}},
		"an effect in between uses the id up": {"0 200", "ok", func(t *entity.Turn) error {
			_ = voidable(t, t.CallID)
			_ = errors.Join(t.Sleep(time.Minute), addStock(t, 1))
			return voidable(t, t.CallID)
		}},
		"an undoing that would hit both waits": {"200 200", stillWaits, func(t *entity.Turn) error {
			byName := func() string { return "the payment" }
			_ = voidable(t, byName)
			_ = errors.Join(t.Sleep(time.Minute), addStock(t, 1))
			return voidable(t, byName)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				bank := newClearer(12 * time.Second)
				b.open(bank.app(func(t *entity.Turn, _ *Account) error { return c.do(t) }))
				answer := b.peek("a", act{Name: "do"})
				pass(2 * time.Minute)
				want(t, "the answer", answer(), c.answer)
				want(t, "the books", bank.String(), c.books)
			})
		})
	}
}

func TestRefusedRepeatStaysInDoubt(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		bank := newClearer(time.Second)
		bank.refusesRepeats = true
		b.open(bank.app(func(t *entity.Turn, a *Account) error {
			for range 3 {
				a.Results = append(a.Results, fmt.Sprint(errors.Is(errorOf(wireStep(t, 200)), entity.ErrInDoubt)))
			}
			return nil
		}))
		b.peek("a", act{Name: "do"})
		pass(time.Minute)
		b.wantResults("a", "true, true, true")
		want(t, "the books", bank.String(), "200")
	})
}

func TestAbortedCallThatStaysIsNotMadeAgain(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(newClearer(3 * time.Second).app(wireAway)) // a repeat would succeed
		answer := b.peek("a", act{Name: "do"})
		pass(time.Second)
		b.abort("enough")
		pass(time.Minute)
		want(t, "the answer", answer(), stillWaits)
		wantIn(t, "the problems", b.problems(), "may have had its effect")
	})
}

func TestTimeOutOfACallIsNoRefusal(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.open(newClearer(time.Hour).app(func(t *entity.Turn, _ *Account) error {
			return errorOf(entity.CallStep(t, wireOut{}).Undo(nil).Within(time.Second))
		}))
		_, err := b.ask("a", act{Name: "do"})
		wantError(t, err, entity.ErrTimeout)
		want(t, "a client sees it", sheaf.Refusal(err) != nil, false)
	})
}

// Each run is a store that a restore has taken back to its beginning.
func TestRequestThatComesAgainHasTheSameIDs(t *testing.T) {
	idsOf := func(key string, cents int) (ids string) {
		t.Run(key, func(t *testing.T) {
			inBubbleAlone(t, func(t *testing.T, b *branch) {
				bank := newClearer(0)
				b.open(bank.app(func(t *entity.Turn, _ *Account) error {
					entity.Call(t, wireOut{Cents: cents})
					for n := range map[int]bool{1: true, 2: true, 3: true} {
						wireStep(t, cents+n)
					}
					return nil
				}))
				pass(time.Duration(len(t.Name())) * time.Second) // the runs differ in their times
				must(t, entity.TellOnce(t.Context(), b.in, sheaf.Once{ID: key}, "a", act{Name: "do"}))
				pass(time.Second)
				want(t, "the calls", len(bank.booked), 4)
				ids = fmt.Sprint(bank.booked)
			})
		})
		return ids
	}

	first := idsOf("order", 100)
	want(t, "the ids of the repeat", idsOf("order", 100), first)
	for id := range strings.FieldsSeq(strings.Trim(idsOf("other", 100)+" "+idsOf("order", 200), "map[]")) {
		id, _, _ = strings.Cut(strings.TrimPrefix(id, "map["), ":")
		want(t, "other work has one of its ids", strings.Contains(first, id), false)
	}
}
