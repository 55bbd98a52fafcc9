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
