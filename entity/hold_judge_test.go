package entity_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

// The releases of this file declare the type quote anew, with other fields and other replies.
type (
	Quoting[R any] struct{ Euros int }
	priceV1        struct{ Cents int }
)

func (Quoting[R]) Answer(*entity.Turn, *Account) (reply R, _ error) {
	if price, is := any(&reply).(*priceV1); is {
		price.Cents = 7
	}
	return reply, nil
}

// buying is a release whose act "buy" asks for a quote, remembers a value, and sleeps.
func buying(version int, buy func(t *entity.Turn) error, parts ...entity.Part) bankApp {
	do := func(t *entity.Turn, a *Account, _ string) (string, error) {
		a.Results = append(a.Results, fmt.Sprint("bought with version ", version))
		return "", buy(t)
	}
	app := stepsApp(nil, repertoire{"buy": do}, parts...)
	app.Version = version
	return app
}

func restOfBuying(t *entity.Turn) error {
	entity.Remember(t, 1)
	return t.Sleep(time.Minute)
}

func firstBuying(version int, buy func(t *entity.Turn, quote func(euros int)) error) bankApp {
	type quote struct{ Quoting[priceV1] }
	return buying(version, func(t *entity.Turn) error {
		return buy(t, func(euros int) { _, _ = entity.AskStep(t, "shop", quote{Quoting[priceV1]{euros}}).Stays().Wait() })
	}, entity.Answers[quote]())
}

func usualBuying(t *entity.Turn, quote func(int)) error {
	quote(5)
	return restOfBuying(t)
}

func buyingWithANewField(euros int) bankApp {
	type quote struct {
		Quoting[priceV1]
		Currency string
	}
	return buying(2, func(t *entity.Turn) error {
		_, _ = entity.AskStep(t, "shop", quote{Quoting[priceV1]{euros}, "EUR"}).Stays().Wait()
		return restOfBuying(t)
	}, entity.Answers[quote]())
}

func buyingWithAMigration() bankApp {
	type quote struct{ Quoting[priceV1] }
	convert := func(q quote) quote { return quote{Quoting[priceV1]{100 * q.Euros}} }
	return buying(2, func(t *entity.Turn) error {
		_, _ = entity.AskStep(t, "shop", quote{Quoting[priceV1]{500}}).Stays().Wait()
		return restOfBuying(t)
	}, entity.Answers[quote](), entity.MigrateFrom[quote](1, convert))
}

func buyingWithARenamedReply() bankApp {
	type price struct{ Pennies int }
	type quote struct{ Quoting[price] }
	return buying(2, func(t *entity.Turn) error {
		_, _ = entity.AskStep(t, "shop", quote{Quoting[price]{5}}).Stays().Wait()
		return restOfBuying(t)
	}, entity.Answers[quote]())
}

// check calls sheaf.Check on the store of a branch.
func (b *branch) check(app bankApp) error {
	b.t.Helper()
	cfg := b.settings()
	cfg.State = backend.ObjectStore((&url.URL{Scheme: "file", Path: b.t.TempDir()}).String(), "checker")
	cfg.State.VnodeCapacity = b.vnodes
	verdict, err := sheaf.Check(b.context(), cfg, app)
	must(b.t, err)
	return verdict.Refusal
}

func TestReleaseMustFollowEachCommandThatWaits(t *testing.T) {
	changed := func(buy func(*entity.Turn, func(int)) error) bankApp { return firstBuying(2, buy) }
	for name, c := range map[string]struct {
		release bankApp
		refusal string // empty if it is accepted
	}{
		"the same":    {release: changed(usualBuying)},
		"a new field": {release: buyingWithANewField(5)},
		"a migration": {release: buyingWithAMigration()},
		"a step at the end": {release: changed(func(t *entity.Turn, quote func(int)) error {
			return errors.Join(usualBuying(t, quote), t.Sleep(time.Second))
		})},
		"a new field, and another value": {buyingWithANewField(6), "the step quote"},
		"a renamed field of the reply":   {buyingWithARenamedReply(), "the reply of Account.quote has changed"},
		"a step less": {changed(func(t *entity.Turn, _ func(int)) error {
			return restOfBuying(t)
		}), "the step quote"},
		"a step at the beginning": {changed(func(t *entity.Turn, quote func(int)) error {
			quote(4)
			return usualBuying(t, quote)
		}), "the step quote"},
		"another order of steps that have begun": {release: changed(func(t *entity.Turn, quote func(int)) error {
			defer quote(5)
			return restOfBuying(t)
		})},
		"another type of value": {changed(func(t *entity.Turn, quote func(int)) error {
			quote(5)
			entity.Remember(t, "1")
			return t.Sleep(time.Minute)
		}), "entity.Remember for the type int"},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T, b *branch) {
				first := firstBuying(1, usualBuying)
				b.open(first)
				b.giveUpOn("a", act{Name: "buy"})
				checked := b.check(c.release)
				must(t, b.in.Close(t.Context()))
				opened := b.tryOpen(c.release)

				results := "bought with version 2"
				if c.refusal == "" {
					must(t, errors.Join(checked, opened))
				} else {
					wantIn(t, "the error", fmt.Sprint(checked), `"Account/a"`, "cannot follow", c.refusal)
					wantIn(t, "the error", fmt.Sprint(opened), `"Account/a"`, "cannot follow", c.refusal)
					b.open(first)
					results = "bought with version 1"
				}
				pass(70 * time.Second)
				b.wantResults("a", results)
				must(t, b.check(c.release))
			})
		})
	}
}

// giveUpOn asks, and waits only for a few seconds.
func (b *branch) giveUpOn(id string, c act) {
	ctx, cancel := context.WithTimeout(b.t.Context(), 3*time.Second)
	defer cancel()
	_, err := entity.Ask(ctx, b.in, id, c)
	want(b.t, "the caller has given up", errors.Is(err, context.DeadlineExceeded), true)
}

func TestProgramWhoseRunsDifferStillStartsAgain(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		app := stepsApp(nil, repertoire{"draw": func(t *entity.Turn, _ *Account, _ string) (string, error) {
			entity.TellStep(t, "shop", write(fmt.Sprint(rand.Int()))).Stays()
			return "", t.Sleep(10 * time.Second)
		}})
		b.open(app)
		b.giveUpOn("a", act{Name: "draw"})
		b.restart(app, 0)
		pass(20 * time.Second)
		wantIn(t, "the problems", b.problems(), "entity.Remember")

		// Now that it is stuck, it does not keep out the release that may fix it.
		app.Version++
		b.restart(app, 0)
		operator{b}.end("a", "draw", "its runs differ")
		want(t, "the pending items", len(operator{b}.items("")), 0)
	})
}
