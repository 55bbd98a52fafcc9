//go:build slow

package lab_test

import (
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// hops is what chains of four hops take, from the first ask to the sink.
type hops struct {
	median time.Duration
	relays uint64
}

func measureHops(t *testing.T, members int) hops {
	t.Helper()
	var began sync.Map
	var took durations
	c := start(t, members, func(int) sheaf.App[string, event, int] {
		return counting(func(id uint64) {
			at, _ := began.Load(id)
			took.add(time.Since(at.(time.Time)))
		})
	})
	answers := load{rate: 2, lasts: 15 * time.Second, event: func(id uint64) event {
		began.Store(id, time.Now())
		return event{Key: keyOf(id), ID: id, Asks: true, Hops: 4, Ends: true}
	}}.run(t, c)
	<-time.After(time.Second)
	if len(took.all) != len(answers.all) {
		t.Fatalf("%d of %d chains have ended", len(took.all), len(answers.all))
	}
	return hops{took.quantile(0.5), c.members[0].Status().Counts.Relayed}
}

// busy is what callers and sources get while each member reads a backlog.
type busy struct {
	median time.Duration
	pace   float64 // share of the cores that the events of the sources use
}

func measureBusy(t *testing.T, members int, lasts time.Duration) busy {
	t.Helper()
	var read atomic.Int64
	c := start(t, members, func(int) sheaf.App[string, event, int] {
		app := counting(nil)
		app.Update, app.Sends, app.Outputs = newMachine(&read).update, false, nil
		return app
	})
	for i, in := range c.members {
		_, err := in.Attach(t.Context(), nameOf(i), backlog{name: nameOf(i)})
		must(t, err)
	}
	<-time.After(time.Second)
	load{rate: 10, lasts: 100 * time.Millisecond, event: asking}.run(t, c) // the first caller meets a longer queue

	began, before := time.Now(), read.Load()
	answers := load{rate: 100, lasts: lasts, event: asking}.run(t, c)
	used := time.Duration(read.Load()-before) * eventTakes
	return busy{answers.quantile(0.5), float64(used) / float64(time.Since(began)) / float64(2*members)}
}

// cost is what 400 answers a second take, of which every tenth sends an event.
type cost struct {
	median, slow time.Duration // the second is the 99th percentile
	epochs       float64       // in a second, as are the next two
	requests     float64
	fromLead     float64 // bytes
	frames       float64 // in an epoch, as is the next
	processor    time.Duration
}

func measureCost(t *testing.T, members int, lasts time.Duration) cost {
	t.Helper()
	c := start(t, members, func(int) sheaf.App[string, event, int] { return counting(nil) })
	calls := load{rate: 400, lasts: lasts, event: func(id uint64) event {
		e := asking(id)
		if id%10 == 0 {
			e.Hops = 1
		}
		return e
	}}
	calls.run(t, c) // the chains reach their usual length

	c.requests.Store(0)
	c.frames.Store(0)
	c.fromLead.Store(0)
	began, sealed, used := time.Now(), c.members[0].Status().Counts.Sealed, processorTime()
	answers := calls.run(t, c)
	seconds, epochs := time.Since(began).Seconds(), float64(c.members[0].Status().Counts.Sealed-sealed)
	return cost{
		median: answers.quantile(0.5), slow: answers.quantile(0.99),
		epochs:    epochs / seconds,
		requests:  float64(c.requests.Load()) / seconds,
		fromLead:  float64(c.fromLead.Load()) / seconds,
		frames:    float64(c.frames.Load()) / epochs,
		processor: (processorTime() - used) / time.Duration(epochs),
	}
}
