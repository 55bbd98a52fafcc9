//go:build slow

package sheaftest_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/sheaftest"
)

var errNoTokens = errors.New("no tokens")

// tokens returns an app in which each visit takes a token from its page to the visitor, if the page has one. That depends on the order of
// the events. A visit without a visitor brings a token.
func tokens() sheaf.App[string, visit, int] {
	app := visits(nil)
	app.Sends = true
	app.Update = func(t *sheaf.Turn, n *int, v visit) error {
		switch {
		case v.Who == "":
			*n++
		case *n == 0:
			return errNoTokens
		default:
			*n--
			sheaf.Send(t, visit{Page: v.Who})
		}
		return nil
	}
	return app
}

func drawToken(r *rand.Rand) visit {
	v := visit{Page: fmt.Sprint(r.IntN(5))}
	if r.IntN(4) > 0 {
		v.Who = fmt.Sprint(r.IntN(5))
	}
	return v
}

func drawTokens(n int) (all []visit) {
	for r := rand.New(rand.NewPCG(1, 2)); len(all) < n; {
		all = append(all, drawToken(r))
	}
	return all
}

func TestSentEventsSurviveCrashes(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	sheaftest.Laws(t, tokens(), drawToken)
	sheaftest.Simulate(t, tokens(), drawTokens(400), sheaftest.Runs(4))
	sheaftest.Simulate(t, tokens(), drawTokens(200), sheaftest.Runs(2), sheaftest.Members(3))
}

func TestSendThatDependsOnMoreThanItsArgumentsIsFound(t *testing.T) {
	t.Parallel()
	app := tokens()
	var calls atomic.Int64
	app.Update = func(t *sheaf.Turn, _ *int, v visit) error {
		if v.Who != "" {
			sheaf.Send(t, visit{Page: fmt.Sprint(calls.Add(1))})
		}
		return nil
	}
	if _, _, _, _, _, err := sheaftest.CheckSimulation(t, app, drawTokens(20), sheaftest.Runs(1)); err == nil || !strings.Contains(err.Error(), "has one turn") {
		t.Errorf("got %v, want the law of the turns", err)
	}
}

func TestEndlessSendingIsFound(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	app := tokens()
	app.Update = func(t *sheaf.Turn, _ *int, v visit) error { sheaf.Send(t, v); return nil }
	err := sheaftest.CheckLaws(t, app, func(*rand.Rand) visit { return visit{} }, sheaftest.Runs(1), sheaftest.Events(1))
	if err == nil || !strings.Contains(err.Error(), "come to an end") {
		t.Errorf("got %v, want the law of the end", err)
	}
}

func TestFeedOutlivesTheMembersOfBothClusters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		turned, pages := sheaf.NewOutput[visit]("turned"), visits(nil)
		pages.Name, pages.Outputs = "pages", []sheaf.Outlet{turned.ToFeed()}
		pages.Update = func(t *sheaf.Turn, _ *int, v visit) error { turned.Emit(t, visit{v.Who, v.Page}); return nil }
		first := sheaftest.NewCluster(t, pages, 3)
		second := sheaftest.Follow(first, turned, visits(nil), 3)
		want, chance := map[string]int{}, rand.New(rand.NewPCG(3, 4))
		for round := range 12 {
			for range 50 {
				v := drawVisit(chance)
				want[v.Who]++
				first.Send(v)
			}
			<-time.After(time.Duration(chance.IntN(150)) * time.Millisecond)
			c := []*sheaftest.Cluster[string, visit, int]{first, second}[round%2]
			c.Crash(round / 2 % 3)
			<-time.After(time.Second)
			c.Start(round / 2 % 3)
		}
		first.End()
		if got := second.States(); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		first.Check()
	})
}
