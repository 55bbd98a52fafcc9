package durable_test

import (
	"context"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/bench/peers/durable/job"
	"github.com/sheaf-go/sheaf/bench/workload"
)

// load is a job with a number of callers, each of which has one request at a time.
type load struct {
	job     string
	callers int
}

// The jobs.
const (
	commandJob = "commands"
	orderJob   = "orders"
	tripJob    = "three_calls"
)

func (l load) String() string { return fmt.Sprint(l.job, "/callers=", l.callers) }

// contestant is a system with its name in the results.
type contestant struct {
	name  string
	start func(*system)
}

func contestants() []contestant {
	return []contestant{
		{"sheaf", (*system).startSheaf},
		{"journal", (*system).startJournal},
		{"restate", (*system).startRestate},
		{"dbos", (*system).startDBOS},
	}
}

// BenchmarkDurable runs the same two jobs on entities, with and without a journal, on Restate 1.7.12,
// and on DBOS Transact 1.9.0 with PostgreSQL 15. A command adds to a counter. An order reserves one of
// 100 items, calls a service, and keeps its receipt. Callers use HTTP, check every reply, and share the
// cores with the system, which syncs to the same disk. The figures are medians of interleaved rounds.
//
// In Sheaf's favour: it runs in the program's process, while the others have a server between, and it
// keeps no record of each operation. States have a few bytes, and there is one machine. In the others'
// favour: DBOS counts with one statement and no workflow, and has an order and its stock in one
// transaction. Restate has 4 partitions instead of 24, and keeps no finished journals.
func BenchmarkDurable(b *testing.B) {
	mux := http.NewServeMux()
	job.Handle(mux, "/", func(_ context.Context, _, order string) (int64, error) { return receiptOf(order), nil })
	service := httptest.NewServer(mux)
	defer service.Close()
	l := newLab(b, service.URL)
	rounds, length := 3, 2*time.Second
	if testing.Short() {
		rounds, length = 1, 200*time.Millisecond
	}

	// Each round starts each system anew, and gives it all loads.
	loads := []load{{commandJob, 1}, {commandJob, 64}, {commandJob, 1024}, {orderJob, 1}, {orderJob, 64}, {orderJob, 1024}}
	rates := map[load]map[string][]float64{}
	for _, x := range loads {
		rates[x] = map[string][]float64{}
	}
	for range rounds {
		for _, c := range contestants() {
			s := l.start(c.start)
			for _, x := range loads {
				rates[x][c.name] = append(rates[x][c.name], s.measure(x, length))
			}
			s.stop()
		}
	}

	for _, x := range loads {
		b.Run(x.String(), func(b *testing.B) {
			median := func(name string) float64 { return workload.Quantile(rates[x][name], 0.5) }
			b.ReportMetric(0, "ns/op")
			for name := range rates[x] {
				b.ReportMetric(median(name), name+"-ops/s")
			}
			b.ReportMetric(median("journal")/median("restate"), "journal/restate")
			b.ReportMetric(median("journal")/median("dbos"), "journal/dbos")
			b.ReportMetric(median("journal")/median("sheaf"), "journal/sheaf")
		})
	}
}

func receiptOf(order string) int64 { return int64(crc32.ChecksumIEEE([]byte(order))) + 1 }

// measure returns the operations of a second. Callers begin requests for some time, and all of these
// count, with the time until the last has ended. A request of each caller comes first, and opens its
// connection.
func (s *system) measure(l load, length time.Duration) float64 {
	ctx, cancel := context.WithTimeout(s.b.Context(), 3*time.Minute)
	defer cancel()
	c := &callers{system: s, load: l, made: make([]int64, l.callers), serials: map[serial]bool{}}
	c.run(ctx, 0)
	began := time.Now()
	c.run(ctx, length)
	took, operations := time.Since(began), int64(0)
	for _, n := range c.made {
		operations += n - 1
	}
	return float64(operations) / took.Seconds()
}

type callers struct {
	*system
	load load
	made []int64 // requests, by caller

	mu      sync.Mutex // guards serials
	serials map[serial]bool
}

// serial is one reservation of an item.
type serial struct {
	item string
	n    int64
}

func (c *callers) run(ctx context.Context, length time.Duration) {
	var all sync.WaitGroup
	end := time.Now().Add(length)
	for caller := range c.made {
		all.Go(func() {
			for again := true; again; again = time.Now().Before(end) {
				c.made[caller]++
				if err := c.request(ctx, caller); err != nil {
					c.b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	if c.b.Failed() {
		c.b.FailNow()
	}
}

// request makes the next request of a caller, and checks its reply.
func (c *callers) request(ctx context.Context, caller int) error {
	id, n := fmt.Sprint(c.load.callers, "-", caller), c.made[caller]
	if c.load.job == tripJob {
		return c.bookTrip(ctx, fmt.Sprint(id, "-", n))
	}
	if c.load.job == commandJob {
		count, err := job.Post[int64](ctx, c.client, c.url+"/Counter/"+id+"/add", job.Add{N: 1})
		if err == nil && count != n {
			return fmt.Errorf("counter %s is %d, want %d", id, count, n)
		}
		return err
	}
	id, item := fmt.Sprint(id, "-", n), fmt.Sprint((int64(caller)+n)%100)
	paid, err := job.Post[job.Paid](ctx, c.client, c.url+"/Order/"+id+"/place", job.Place{Item: item})
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if paid.Receipt != receiptOf(id) || paid.Serial < 1 || c.serials[serial{item, paid.Serial}] {
		return fmt.Errorf("order %s has %+v: a wrong receipt, or the reservation of another", id, paid)
	}
	c.serials[serial{item, paid.Serial}] = true
	return nil
}
