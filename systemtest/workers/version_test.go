//go:build slow

package workers_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// price is the request of a call, and also its result. Version 0 counts euros, and version 1 cents.
type price struct{ Amount int }

type askPrice struct{}

func (askPrice) Apply(t *entity.Turn, _ *Job) error {
	entity.Call(t, price{Amount: 1})
	return nil
}

func (p price) Done(_ *entity.Turn, j *Job, got price, _ error) {
	j.Ends++
	if got != p {
		j.Error = "the result is in another unit than the request"
	}
}

func toCents(p price) price { return price{Amount: 100 * p.Amount} }

// The attempt of version 0 ends first, when the entity has been migrated.
func TestResultOfAnOlderVersionIsNotMisread(t *testing.T) {
	confirm := func(_ context.Context, _ string, p price) (price, error) {
		pass(30 * time.Second) // the end of a term does not stop it
		return p, nil
	}
	for name, limits := range map[string]entity.CallLimits{
		"on the coordinator": {Timeout: time.Hour},
		"on any member":      withCards(1),
	} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				f.parts = []entity.Part{entity.Applies[askPrice](), entity.Calls(confirm, limits)}
				old := f.add(takes(0), entity.CallLimits{})
				must(t, entity.Tell(t.Context(), old.instance, "0", askPrice{}))
				pass(time.Second)

				f.version++
				f.parts = append(f.parts, entity.MigrateFrom[price](0, toCents))
				_, openFirst := f.prepare(takes(0), entity.CallLimits{})
				opened := make(chan error, 1)
				go func() { opened <- openFirst() }() // it waits until its version has the majority
				second := f.add(takes(0), entity.CallLimits{})
				must(t, <-opened)

				must(t, awaitAll(t.Context(), second.instance, 1))
			})
		})
	}
}

func TestOtherVersionMakesAttemptsOnlyIfBothAskForThat(t *testing.T) {
	for name, c := range map[string]struct {
		old, fresh entity.CallLimits
		attempts   string
	}{
		"both":         {lendingCards(1), lendingCards(1), "[1 1]"},
		"only the old": {lendingCards(1), withCards(1), "[1 0]"},
		"only the new": {withCards(1), lendingCards(1), "[1 0]"},
	} {
		t.Run(name, func(t *testing.T) {
			inFarm(t, func(t *testing.T, f *farm) {
				old := f.add(takes(time.Minute), c.old)
				must(t, entity.Tell(t.Context(), old.instance, "long", submit{Calls: 1}))
				f.version++
				_, open := f.prepare(takes(0), c.fresh)
				opened, closed := make(chan error, 1), make(chan error, 1)
				go func() { opened <- open() }()
				pass(5 * time.Second)
				go func() { closed <- old.closeWithin(10 * time.Minute) }()
				pass(5 * time.Second)

				must(t, submitAll(t.Context(), old.instance, 1))
				pass(5 * time.Second)
				want(t, "attempts", f.attempts(), c.attempts)
				must(t, <-closed)
				must(t, <-opened)
			})
		})
	}
}
