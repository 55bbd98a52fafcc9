package entity_test

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

type (
	defaultResults struct{ Results []string }
	takeDefaults   struct{}
	spoilResults   struct{}
)

func (takeDefaults) Apply(t *entity.Turn, a *Account) error {
	a.Results = entity.Use[defaultResults](t).Results
	return nil
}

func (spoilResults) Apply(_ *entity.Turn, a *Account) error {
	a.Results[0] = "spoilt"
	return nil
}

func TestEntitiesShareNoProvidedMemory(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		defaults := defaultResults{[]string{"new"}}
		app := entity.NewApp[Bank]("bank",
			entity.Provide(defaults), entity.Applies[takeDefaults](), entity.Applies[spoilResults]())
		in, err := sheaf.Open(t.Context(), sheaf.Config{}, app)
		must(t, err)
		defer func() { must(t, in.Close(t.Context())) }()

		must(t, entity.Tell(t.Context(), in, "ann", takeDefaults{}))
		must(t, entity.Tell(t.Context(), in, "bob", takeDefaults{}))
		must(t, entity.Tell(t.Context(), in, "ann", spoilResults{}))
		bob, err := entity.Get[Account](t.Context(), in, "bob")
		must(t, err)
		if got := slices.Concat(bob.Results, defaults.Results); !slices.Equal(got, []string{"new", "new"}) {
			t.Errorf("Bob and the defaults have %q", got)
		}
	})
}
