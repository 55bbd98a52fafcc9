package main

import (
	"context"
	"flag"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/backend"
)

var (
	rate     = flag.Int("rate", 1000, "events a second in BenchmarkDelay")
	duration = flag.Duration("duration", 30*time.Second, "how long BenchmarkDelay publishes")
)

// publishSteadily gives the customers an event each in turn, until ctx ends. It returns the number
// of those for sound hosts.
func (l *commandLog) publishSteadily(ctx context.Context, perSecond int) int {
	began, forSound := time.Now(), 0
	for n := 0; ctx.Err() == nil; {
		for ; n < int(time.Since(began).Seconds()*float64(perSecond)); n++ {
			l.publish(n % customers)
			if temperOf(n%customers) == sound {
				forSound++
			}
		}
		<-time.After(10 * time.Millisecond)
	}
	return forSound
}

// trial is a run of the service under a steady load.
type trial struct {
	state     backend.Config
	mock      *hosts
	mockURL   string
	transport http.RoundTripper
	backlog   int // the events of each dead host, before the load begins
	perSecond int
	duration  time.Duration
}

// delays returns, in order, the time from each event of a sound customer to its first try.
func (r trial) delays(tb testing.TB) []time.Duration {
	// Start the service with all endpoints, and the backlog.
	ctx, cancel := context.WithTimeout(tb.Context(), r.duration+2*time.Minute)
	defer cancel()
	commands := createLog(filepath.Join(tb.TempDir(), "commands.jsonl"))
	defer commands.Close()
	commands.subscribeAll(r.mockURL)
	for n := range r.backlog * customers {
		if temperOf(n%customers) == dead {
			commands.publish(n % customers)
		}
	}
	in, err := start(ctx, r.state, commands.Name(), r.transport)
	check(tb, err)
	defer func() { check(tb, in.Close(ctx)) }()

	// Publish, and wait for the last event of a sound customer.
	publishing, stop := context.WithTimeout(ctx, r.duration)
	defer stop()
	want := commands.publishSteadily(publishing, r.perSecond)
	for len(r.mock.seen(sound)) < want {
		check(tb, ctx.Err())
		<-time.After(100 * time.Millisecond)
	}

	var delays []time.Duration
	for _, a := range r.mock.seen(sound) {
		delays = append(delays, a.delay)
	}
	slices.Sort(delays)
	return delays
}

func check(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

// In virtual time, work takes no time: this is the wait for the log, for epochs and for a slot.
// The dead hosts get more calls than there are slots.
func TestSoundCustomersWaitLessThanASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mock := newHosts()
		delays := trial{
			state:     backend.InProcess(),
			mock:      mock,
			mockURL:   "http://127.0.0.1",
			transport: direct{mock},
			backlog:   40,
			perSecond: 500,
			duration:  2 * time.Second,
		}.delays(t)
		<-time.After(time.Minute) // a goroutine of protoactor's log of dead letters outlives Close
		p99 := delays[len(delays)*99/100]
		t.Logf("99%% of %d deliveries began within %v", len(delays), p99)
		if p99 > time.Second {
			t.Error("want a second at most")
		}
	})
}

// BenchmarkDelay measures the time from the writing of a sound customer's event to the arrival of
// its first try, with a store on a disk and real HTTP.
func BenchmarkDelay(b *testing.B) {
	for b.Loop() {
		mock := newHosts()
		server := httptest.NewServer(mock)
		delays := trial{
			state:     backend.Local(b.TempDir()),
			mock:      mock,
			mockURL:   server.URL,
			transport: newTransport(),
			perSecond: *rate,
			duration:  *duration,
		}.delays(b)
		server.Close()
		b.ReportMetric(float64(delays[len(delays)/2].Milliseconds()), "p50-ms")
		b.ReportMetric(float64(delays[len(delays)*99/100].Milliseconds()), "p99-ms")
		b.ReportMetric(float64(delays[len(delays)-1].Milliseconds()), "max-ms")
	}
	b.ReportMetric(0, "ns/op")
}
