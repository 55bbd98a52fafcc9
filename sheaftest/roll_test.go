//go:build slow

package sheaftest_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

type (
	tills    struct{ Purchase *Purchase }
	Purchase struct{ Steps string } // that its command has waited for

	checkOut struct{}
	errand   struct{ Purchase, Step string }
	screen   struct{ Purchase string }
)

// Apply has a step in its middle since version 2.
func (checkOut) Apply(t *entity.Turn, p *Purchase) error {
	if _, err := entity.CallStep(t, errand{t.ID(), "reserve"}).Undo(nil).Wait(); err != nil {
		return err
	}
	if t.BeganSince(2) {
		if _, err := entity.CallStep(t, screen{t.ID()}).Undo(nil).Wait(); err != nil {
			return err
		}
	}
	p.Steps = "reserve charge"
	if t.BeganSince(2) {
		p.Steps = "reserve screen charge"
	}
	_, err := entity.CallStep(t, errand{t.ID(), "charge"}).Stays().Wait()
	return err
}

func (screen) Done(*entity.Turn, *Purchase, struct{}, error) {}
func (errand) Done(*entity.Turn, *Purchase, struct{}, error) {}

// office is the outside world of the tills. It knows each piece of work by its call's id.
type office struct {
	mu       sync.Mutex
	seen     map[string]bool
	steps    map[string][]string     // by purchase
	versions map[string]map[int]bool // that have made the calls of a purchase
}

func newOffice() *office {
	return &office{seen: map[string]bool{}, steps: map[string][]string{}, versions: map[string]map[int]bool{}}
}

func (o *office) app(version int) sheaf.App[string, entity.Event, entity.State[tills]] {
	serve := func(_ context.Context, id string, e errand) (struct{}, error) {
		o.mu.Lock()
		defer o.mu.Unlock()
		if !o.seen[id] {
			o.seen[id] = true
			o.steps[e.Purchase] = append(o.steps[e.Purchase], e.Step)
		}
		if o.versions[e.Purchase] == nil {
			o.versions[e.Purchase] = map[int]bool{}
		}
		o.versions[e.Purchase][version] = true
		return struct{}{}, nil
	}
	screens := func(ctx context.Context, id string, s screen) (struct{}, error) {
		return serve(ctx, id, errand{s.Purchase, "screen"})
	}
	limits := entity.CallLimits{Parallel: 64}
	app := entity.NewApp[tills]("tills",
		entity.Applies[checkOut](), entity.Calls(serve, limits), entity.Calls(screens, limits))
	app.Version = version
	app.Reversible = true
	return app
}

func TestRollAddsAStepUnderLoadAndTakesItBack(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		o := newOffice()
		sent := 0
		load := func(int) entity.Event {
			sent++
			return entity.Telling(fmt.Sprint(sent), checkOut{})
		}
		deployed, next := o.app(1), o.app(2)
		c := sheaftest.NewCluster(t, deployed, 3)
		c.FailOnPanic()
		c = sheaftest.Roll(c, next, load)
		c = sheaftest.Roll(c, deployed, load)
		c.Skip(time.Minute)

		states, flows, crossed := c.States(), map[string]int{}, 0
		for n := 1; n <= sent; n++ {
			id := fmt.Sprint(n)
			outside := strings.Join(o.steps[id], " ")
			if p := states[entity.Key[Purchase](id)].Of.Purchase; p == nil || p.Steps != outside {
				t.Fatalf("purchase %s is %+v, and the office has seen %q", id, p, outside)
			}
			flows[outside]++
			crossed += len(o.versions[id]) - 1
		}
		want := []string{"reserve charge", "reserve screen charge"}
		if got := slices.Sorted(maps.Keys(flows)); !slices.Equal(got, want) || crossed == 0 {
			t.Errorf("the flows are %v, and %d have met both versions; want %q, and some", flows, crossed, want)
		}
	})
}

func TestVersionThatWasNeverRaisedFailsTheTest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, newOffice().app(1), 1)
		c.Send(entity.Telling("17", checkOut{}))
		c.Skip(time.Minute)
		if err := c.TakeUnraisedVersion(); err == nil || !strings.Contains(err.Error(), "BeganSince(2)") {
			t.Errorf("got %v, want an error that names the call", err)
		}
	})
}

func TestRollKeepsAFieldThatATagRenames(t *testing.T) {
	type before struct{ Seen int }
	type Page struct {
		Visits int `cbor:"Seen"`
	}
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		keyOf := func(page string) string { return page }
		old := sheaf.App[string, string, before]{
			Name: "pages", Version: 1, KeyOf: keyOf,
			Update: func(_ *sheaf.Turn, s *before, _ string) error { s.Seen++; return nil },
		}
		renamed := sheaf.App[string, string, Page]{
			Name: "pages", Version: 2, Reversible: true, KeyOf: keyOf,
			Update: func(_ *sheaf.Turn, s *Page, _ string) error { s.Visits++; return nil },
		}
		sent := 0
		load := func(int) string {
			sent++
			return "home"
		}
		next := sheaftest.Roll(sheaftest.NewCluster(t, old, 2), renamed, load)
		if got := next.States()["home"].Visits; got != sent || sent == 0 {
			t.Fatalf("after the rename: got %d visits, want %d", got, sent)
		}
		if got := sheaftest.Roll(next, old, load).States()["home"].Seen; got != sent {
			t.Errorf("after taking it back: got %d visits, want %d", got, sent)
		}
	})
}

func TestRollMigratesUnderLoad(t *testing.T) {
	type inEuros struct{ Euros int }
	type inCents struct{ Cents int }
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		keyOf := func(wallet string) string { return wallet }
		old := sheaf.App[string, string, inEuros]{
			Name: "wallets", KeyOf: keyOf,
			Update: func(_ *sheaf.Turn, w *inEuros, _ string) error { w.Euros++; return nil },
		}
		toCents := sheaf.MigrateFrom(0, func(w inEuros) inCents { return inCents{100 * w.Euros} })
		next := sheaf.App[string, string, inCents]{
			Name: "wallets", Version: 1, KeyOf: keyOf, Migrations: []sheaf.Migration{toCents},
			Update: func(_ *sheaf.Turn, w *inCents, _ string) error { w.Cents += 100; return nil },
		}
		sent := 0
		c := sheaftest.Roll(sheaftest.NewCluster(t, old, 2), next, func(int) string {
			sent++
			return "ann"
		})
		if got := c.States()["ann"].Cents; got != 100*sent || sent == 0 {
			t.Errorf("got %d cents after %d euros", got, sent)
		}
	})
}
