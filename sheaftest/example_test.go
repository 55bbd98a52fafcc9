//go:build slow

package sheaftest_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// visit is an event: a user opens a page.
type visit struct{ Page, Who string }

// visits counts the visits of each page.
func visits(sink sheaf.Sink[int]) sheaf.App[string, visit, int] {
	return sheaf.App[string, visit, int]{
		Name:    "visits",
		KeyOf:   func(v visit) string { return v.Page },
		Update:  func(_ *sheaf.Turn, n *int, _ visit) error { *n++; return nil },
		Outputs: []sheaf.Outlet{allVisits.To(sink)},
	}
}

// allVisits is the number of visits of all pages.
var allVisits = sheaf.NewResult("all visits",
	func(all *int, _ string, n *int) { *all += *n },
	func(into *int, from int) { *into += from })

func drawVisit(r *rand.Rand) visit {
	return visit{Page: fmt.Sprint("page ", r.IntN(3)), Who: fmt.Sprint("visitor ", r.IntN(100))}
}

// The first two tests belong in every program that has an app, next to its own tests.

func TestVisitsKeepTheLaws(t *testing.T) {
	sheaftest.Laws(t, visits(nil), drawVisit)
}

func TestVisitsSurviveCrashes(t *testing.T) {
	var events []visit
	chance := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		events = append(events, drawVisit(chance))
	}
	sheaftest.Simulate(t, visits(nil), events, sheaftest.Runs(3))
}

func TestVisitsInACluster(t *testing.T) {
	sheaftest.Simulate(t, visits(nil), []visit{{"home", "ann"}, {"home", "bob"}, {"news", "ann"}}, sheaftest.Members(3), sheaftest.Runs(3))
}

// In this test the members crash when the test says so.
func TestVisitsOutliveTheirMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		total := &sheaftest.Sink[int]{}
		c := sheaftest.NewCluster(t, visits(total), 3)
		c.Send(visit{"home", "ann"}, visit{"news", "ann"})
		c.Crash(0)
		c.Send(visit{"home", "bob"})
		if got := c.States()["home"]; got != 2 {
			t.Errorf("home has %d visits, want 2", got)
		}
		c.Start(0)
		c.Cut(1)
		c.Send(visit{"home", "eve"})
		<-time.After(time.Minute)
		c.Heal()
		c.Check()
		if all := total.All(); all[len(all)-1].Value != 4 {
			t.Errorf("the newest result is %+v, want 4 visits", all[len(all)-1])
		}
	})
}

// A test moves the time by itself, so a wake-up after an hour takes no longer than any other.
func TestVisitsAreForgottenAfterAnHour(t *testing.T) {
	t.Parallel()
	app := visits(nil)
	count := app.Update
	app.Update = func(t *sheaf.Turn, n *int, v visit) error {
		t.WakeAt(t.Now().Add(time.Hour))
		return count(t, n, v)
	}
	app.Wake = func(t *sheaf.Turn, _ string, _ *int) error {
		t.Delete()
		return nil
	}
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, app, 3)
		c.Send(visit{"home", "ann"}, visit{"news", "ann"})
		c.Check()
		c.Skip(50 * time.Minute)
		c.Crash(1)
		c.Send(visit{"home", "bob"})
		c.Skip(20 * time.Minute)
		if got := c.States(); len(got) != 1 || got["home"] != 2 {
			t.Errorf("got %v, want only the two visits of home", got)
		}
	})
}
