//go:build slow

package buckets_test

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var full = flag.Bool("full", false, "measure every row of the bill, with 256 vnodes")

// use is a row of the bill.
type use struct {
	name                    string
	members                 int // 0 for a stream
	events, commands, reads int // a second
	reader                  int // the member that reads
	budget                  float64
	epoch                   time.Duration
	output                  bool // the entities have one, which gets no message

	// The most that it may show; 0 for no bound.
	dollars     float64
	median, p99 time.Duration
}

func uses() []use {
	const ms, busy = time.Millisecond, "100 commands and 50 reads a second/read "
	return []use{
		{name: "stream/100 events a second", events: 100, dollars: 16},
		{name: "stream/10 events a second/Epoch of 10 s", events: 10, epoch: 10 * time.Second},
		{name: "idle entities", members: 1, dollars: 1},
		{name: "idle entities/3 processes", members: 3, dollars: 0.5},
		{name: "1 command a second", members: 1, commands: 1, dollars: 16},
		{name: "1 command a second", members: 1, commands: 1, budget: 2, median: 40 * ms},
		{name: "1 command a second/app with an output", members: 1, commands: 1, output: true},
		{name: "10 commands a second", members: 1, commands: 10},
		{name: "100 commands a second", members: 1, commands: 100},
		{name: "100 commands a second", members: 1, commands: 100, budget: 10},
		{name: "100 commands a second", members: 1, commands: 100, budget: 2, dollars: 32, p99: 600 * ms},
		{name: "100 commands a second", members: 1, commands: 100, budget: 1},
		{name: "100 commands a second/3 processes", members: 3, commands: 100, budget: 2, dollars: 32, p99: 600 * ms},
		{name: "1,000 reads a second", members: 1, reads: 1000, dollars: 70},
		{name: busy + "on the coordinator of 3", members: 3, commands: 100, reads: 50, median: 60 * ms},
		{name: busy + "on another member", members: 3, commands: 100, reads: 50, reader: 2, median: 70 * ms},
	}
}

// TestBill works out what an app's requests to an S3 bucket cost in 30 days, and how long its
// callers wait. It counts the requests to a simulated bucket in virtual time, where a request takes
// 20 to 40 ms and computing takes no time. Work arrives at random moments, for 100 keys with small
// states. The keys are divided among 256 vnodes, which are actors like Flink's key groups. Counting
// starts once garbage collection has begun to delete. It lasts for at least a minute and, in a row
// that writes, for hundreds of puts.
//
// The rows that begin with stream send events to a stream app, which takes a checkpoint every
// second unless the row gives another interval (Epoch). The other rows use entities (durable
// actors), where a command waits for its commit and a read returns committed state. A budget is
// Config.RecordsPerSecond, the most commits per second on average. In the row "app with an output",
// the app has an output that gets no messages. The coordinator is the cluster member that commits.
//
//   - $/month: the price of the requests, without storage. The prices are those of S3 Standard in
//     us-east-1 in 2025: $0.005 per 1,000 puts or lists, and $0.0004 per 1,000 gets.
//   - answer median ms, answer p99 ms: the latency of the reads if the row has any, and otherwise
//     of the commands. For a stream, it is the time from Send until a sink has the event's message.
//   - get/s, put/s: the requests to the bucket per second. A list counts as a put.
func TestBill(t *testing.T) {
	slowtest.Mark(t, "it runs for many virtual minutes")
	for _, u := range uses() {
		if u.budget > 0 {
			u.name += fmt.Sprint("/budget of ", u.budget)
		}
		if *full || u.dollars > 0 {
			t.Run(u.name, func(t *testing.T) { inSerialWorld(t, u.members, u.measure, u.configure) })
		}
	}
}

func (u use) configure(cfg *sheaf.Config) {
	cfg.RecordsPerSecond, cfg.Epoch = u.budget, u.epoch
	if *full {
		cfg.State.VnodeCapacity = 256
	}
}

func (u use) measure(t *testing.T, w *world) {
	write, rate := func(n int) { w.credit(fmt.Sprint(n % 100)) }, u.events+u.commands
	if u.events > 0 {
		write = w.stream()
	}
	if u.output {
		app := bank()
		sink := sheaf.SinkFunc[int](func(context.Context, sheaf.Messages[int]) error { return nil })
		app.Outputs = append(app.Outputs, sheaf.NewOutput[int]("receipts").To(sink))
		must(t, w.members[0].Close(t.Context()))
		w.members[0] = open(w, 0, app)
	}
	puts := warmUp(w, cmp.Or(rate, 10), write)
	seconds := max(60, int(500/puts)+1)
	if rate == 0 {
		<-time.After(2 * time.Minute) // the history of the warm-up ends
	}

	var load sync.WaitGroup
	var writes, reads []time.Duration
	load.Go(func() { writes = arrive(rate, seconds, write) })
	load.Go(func() { reads = arrive(u.reads, seconds, func(n int) { w.read(u.reader, fmt.Sprint(n%100), 1) }) })
	b := w.billOf(time.Duration(seconds) * time.Second)
	load.Wait()
	if u.reads > 0 {
		u.report(t, b, reads)
	} else {
		u.report(t, b, writes)
	}
}

// warmUp writes until the history is full and collection deletes. It returns the puts a second.
func warmUp(w *world, rate int, write func(int)) float64 {
	const seconds = 70
	for range 100 {
		arrive(rate, seconds, write)
		if log := w.take("ledger/0"); verbs(log, "DELETE") > 0 {
			return verbs(log, "PUT") / seconds
		}
	}
	w.t.Fatal("no record was ever deleted")
	return 0
}

// report prints a line in the form of a benchmark, for bench/report, and checks the bounds.
func (u use) report(t *testing.T, b bill, took []time.Duration) {
	name := strings.ReplaceAll(u.name, " ", "_")
	line := fmt.Sprintf("BenchmarkBill/%s 1 %.2f $/month %.2f put/s %.2f get/s", name, b.dollars(), b.puts, b.gets)
	if len(took) > 0 {
		median, p99 := took[len(took)/2], took[len(took)*99/100]
		line += fmt.Sprintf(" %.0f answer-median-ms %.0f answer-p99-ms", median.Seconds()*1000, p99.Seconds()*1000)
		atMost(t, "the median", median, cmp.Or(u.median, median))
		atMost(t, "99 % of the answers", p99, cmp.Or(u.p99, p99))
	}
	atMost(t, "dollars", b.dollars(), cmp.Or(u.dollars, b.dollars()))
	fmt.Println(line)
}

// bill holds requests a second. A list counts as a put, and deletes are free.
type bill struct{ puts, gets float64 }

func (b bill) dollars() float64 { return 30 * 24 * 3600 * (0.005*b.puts + 0.0004*b.gets) / 1000 }

// billOf waits for some time, and counts its requests.
func (w *world) billOf(span time.Duration) bill {
	w.take("")
	<-time.After(span)
	log := w.take("")
	return bill{(verbs(log, "PUT") + verbs(log, "LIST")) / span.Seconds(), verbs(log, "GET") / span.Seconds()}
}

func verbs(log []request, verb string) float64 {
	return float64(count(log, func(r request) bool { return r.verb == verb }))
}

// stream opens an app that counts events. It returns a function that sends one, and waits for its message.
func (w *world) stream() func(n int) {
	var waiting sync.Map
	counted := sheaf.NewOutput[int]("counted")
	sink := sheaf.SinkFunc[int](func(_ context.Context, messages sheaf.Messages[int]) error {
		for _, m := range messages.All {
			if arrived, ok := waiting.LoadAndDelete(m.Value); ok {
				close(arrived.(chan struct{}))
			}
		}
		return nil
	})
	in := open(w, 0, sheaf.App[string, int, int]{
		Name: "counts", KeyOf: func(n int) string { return fmt.Sprint(n % 100) },
		Outputs: []sheaf.Outlet{counted.To(sink)},
		Update: func(t *sheaf.Turn, count *int, n int) error {
			*count++
			counted.Emit(t, n)
			return nil
		},
	})
	p, err := in.Producer(w.t.Context(), "events")
	must(w.t, err)
	return func(n int) {
		arrived := make(chan struct{})
		waiting.Store(n, arrived)
		if _, err := p.Send(w.t.Context(), n); err != nil {
			w.t.Error(err)
			return
		}
		<-arrived
	}
}
