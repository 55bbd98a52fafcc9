package durable_test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/bench/peers/durable/job"
	"github.com/sheaf-go/sheaf/bench/workload"
)

// BenchmarkSagas runs a saga of three calls with package saga, with and without a journal, as a service
// of Restate 1.7.12, and as a workflow of DBOS Transact 1.9.0 with PostgreSQL 15. Each step calls a service
// over HTTP with the result of the step before, and has an undoing; none fails. 1,024 callers each start a
// saga over HTTP, wait for its end, and check its result. They share the cores with the system and the
// service, and all systems sync to the same disk. The figures are medians of interleaved rounds.
//
// In Sheaf's favour: it runs in the program's process, while the others have a server between. There is
// one machine. In the others' favour: Restate has 4 partitions instead of 24, and keeps nothing of a saga
// that has ended, while Sheaf keeps each for an hour.
func BenchmarkSagas(b *testing.B) {
	mux := http.NewServeMux()
	job.Handle(mux, "/", func(_ context.Context, _, what string) (int64, error) { return receiptOf(what), nil })
	service := httptest.NewServer(mux)
	defer service.Close()
	l := newLab(b, service.URL)
	rounds, length := 3, 5*time.Second
	if testing.Short() {
		rounds, length = 1, 200*time.Millisecond
	}

	x := load{tripJob, 1024}
	rates := map[string][]float64{}
	for range rounds {
		for _, c := range contestants() {
			s := l.start(c.start)
			rates[c.name] = append(rates[c.name], s.measure(x, length))
			s.stop()
		}
	}

	b.Run(x.String(), func(b *testing.B) {
		median := func(name string) float64 { return workload.Quantile(rates[name], 0.5) }
		b.ReportMetric(0, "ns/op")
		for name := range rates {
			b.ReportMetric(median(name), name+"-sagas/s")
		}
		b.ReportMetric(median("sheaf")/median("restate"), "sheaf/restate")
		b.ReportMetric(median("sheaf")/median("dbos"), "sheaf/dbos")
	})
}

// bookTrip runs one saga, and checks that each step had the result of the one before.
func (c *callers) bookTrip(ctx context.Context, id string) error {
	var want int64
	for _, step := range job.Steps() {
		want = receiptOf(job.Booking(id, step, want))
	}
	got, err := job.Post[int64](ctx, c.client, c.url+"/Trip/book", id)
	if err == nil && got != want {
		return fmt.Errorf("trip %s has the receipt %d, want %d", id, got, want)
	}
	return err
}
