//go:build slow

package workers_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

func TestCloseFinishesItsAttemptsAndSaysSo(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		first := f.add(takes(20*time.Second), withCards(2))
		second := f.add(takes(25*time.Second), withCards(2))
		must(t, submitAll(t.Context(), first.instance, 6))
		pass(time.Second)
		closed := make(chan error)
		go func() { closed <- first.closeWithin(2 * time.Minute) }()
		pass(5500 * time.Millisecond)
		wantIn(t, first.warnings(), "before Close: it waits up to 1m25s for call", `(Job.render) of entity "Job/`, "1 more")
		must(t, <-closed)
		must(t, awaitAll(t.Context(), second.instance, 6))
		want(t, "attempts", f.attempts(), "[2 4]")
	})
}

func TestCloseKeepsTimeToHandOver(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		first := f.add(takes(time.Hour), withCards(1))
		must(t, submitAll(t.Context(), first.instance, 1))
		number := make(chan int, 1)
		f.add(func(ctx context.Context, _ string, _ render) (string, error) {
			number <- entity.Try(ctx)
			return "", nil
		}, withCards(1))
		began := time.Now()
		must(t, first.closeWithin(20*time.Second))
		want(t, "the time of Close", time.Since(began).Truncate(5*time.Second), 10*time.Second)
		want(t, "the number of the next attempt", <-number, 2)
	})
}

func TestCloseNamesAFunctionThatHangs(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		first := f.add(nil, withCards(0))
		second := f.add(func(context.Context, string, render) (string, error) {
			<-t.Context().Done()
			return "", nil
		}, withCards(1))
		must(t, submitAll(t.Context(), first.instance, 1))
		pass(time.Second)
		wantIn(t, second.closeWithin(10*time.Second), `of entity "Job/0" has not returned`)
	})
}

func TestStaticClusterStaysWholeWhileCloseWaitsForAnAttempt(t *testing.T) {
	inFarm(t, func(t *testing.T, f *farm) {
		f.adjust = func(c *backend.Config) {
			c.Discovery = backend.DiscoveryStatic
			c.SeedPeers = []string{"n0=127.0.0.1:7000", "n1=127.0.0.1:7001"}
			if len(f.nodes) == 0 {
				c.Vnodes = backend.ListVnodes(backend.VnodeRange{Last: 7})
			}
		}
		first, open := f.prepare(nil, withCards(0))
		opened := make(chan error)
		go func() { opened <- open() }()
		second := f.add(takes(30*time.Second), withCards(1))
		must(t, <-opened)
		must(t, submitAll(t.Context(), first.instance, 1))
		pass(time.Second)
		began, closed := time.Now(), make(chan error)
		time.AfterFunc(3*time.Second, func() { closed <- second.closeWithin(2 * time.Minute) })
		must(t, first.closeWithin(2*time.Minute))
		want(t, "the coordinator has stayed", time.Since(began) > 28*time.Second, true)
		must(t, <-closed) // so the outcome is committed
	})
}
