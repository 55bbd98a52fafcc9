package durable_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/sheaf-go/sheaf/bench/peers/durable/job"
)

// BenchmarkSagas runs a saga of three calls with package saga, with and without a journal, as a service
// of Restate 1.7.12, and as a workflow of DBOS Transact 1.9.0 with PostgreSQL 15. Each step calls a service
// over HTTP with the result of the step before, and has an undoing; none fails. Each caller starts a
// saga over HTTP, waits for its end, and checks its result. Callers share the cores with the system and the
// service, and all systems sync to the same disk. The rounds, the settings and the column map are as in
// BenchmarkDurable.
//
// In Sheaf's favour: it runs in the program's process, while the others have a server between. There is
// one machine. In the others' favour: Restate has 4 partitions instead of 24, and keeps nothing of a saga
// that has ended, while Sheaf keeps each for an hour.
func BenchmarkSagas(b *testing.B) {
	compare(b, "-sagas/s", load{tripJob, 1}, load{tripJob, 1024})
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
