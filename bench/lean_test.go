package bench_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/bench/workload"
)

// BenchmarkLean measures what idle things cost. In the first three rows the store is in memory, so that no disk hides the cost, and x-few is
// the cost with many things divided by that with few:
//
//   - epoch: the median processor time of an epoch with 16 changes, with 8 million keys (one million without -full) and with 100,000.
//   - Ask: the processor time of an answer, beside 300 idle producers and beside 3. Each has sent 256 events, which are sealed.
//   - Get: the time of a Get, beside 1,000 idle producers and beside 10.
//
// The other rows count requests to a directory:
//
//   - members: the segments and records that 12 members write for one Ask, and all objects that they create. The limit is two.
//   - GetSealed: the requests to read a key that has not changed since the seal, after a dozen epochs that each changed 1 % of the keys.
func BenchmarkLean(b *testing.B) {
	b.Run("epoch", benchSmallEpochs)
	b.Run("Ask", benchAskBesideIdle)
	b.Run("Get", benchGetBesideIdle)
	b.Run("members", benchIdleMembers)
	b.Run("GetSealed", benchGetSealed)
}

func reportIdleCost(b *testing.B, few, many rates) {
	b.ReportMetric(few.median()/1e3, "few-µs")
	b.ReportMetric(many.median()/1e3, "many-µs")
	b.ReportMetric(many.over(few), "x-few")
}

func benchSmallEpochs(b *testing.B) {
	const warmUp = 80 // epochs, after which most vnodes have a chain
	small, large := openTallied(b, sheaf.Config{}, 100_000), openTallied(b, sheaf.Config{}, scale[uint64](1_000_000, 8_000_000))
	small.epochs(b, warmUp)
	large.epochs(b, warmUp)
	var few, many rates
	inRounds(b, func() {
		few.add(small.epochs(b, scale(20, 100)), 1)
		many.add(large.epochs(b, scale(20, 100)), 1)
	})
	small.check(b)
	large.check(b)
	reportIdleCost(b, few, many)
}

func benchAskBesideIdle(b *testing.B) {
	quiet, crowded := openBesideIdle(b, 3), openBesideIdle(b, 300)
	var few, many rates
	inRounds(b, func() {
		few.add(quiet.ask(b, scale(15, 200)), 1)
		many.add(crowded.ask(b, scale(15, 200)), 1)
	})
	quiet.check(b)
	crowded.check(b)
	reportIdleCost(b, few, many)
}

func benchGetBesideIdle(b *testing.B) {
	quiet, crowded := openBesideIdle(b, 10), openBesideIdle(b, 1000)
	var few, many rates
	inRounds(b, func() {
		few.add(quiet.get(b, scale(300, 10_000)), 1)
		many.add(crowded.get(b, scale(300, 10_000)), 1)
	})
	reportIdleCost(b, few, many)
}

// openBesideIdle opens an instance with some more producers, which have sent events and stay open.
func openBesideIdle(b *testing.B, idle int) *tallied {
	t := openTallied(b, sheaf.Config{Names: 2048}, 10_000)
	for i := range idle {
		p, err := t.in.Producer(b.Context(), fmt.Sprint("idle-", i))
		if err != nil {
			b.Fatal(err)
		}
		t.change(b, p, 256)
	}
	t.flush(b)
	return t
}

// epochs seals epochs of 16 changes, and returns the median of their processor times.
func (t *tallied) epochs(b *testing.B, n int) time.Duration {
	took := make([]time.Duration, n)
	for i := range took {
		before := workload.CPUTime()
		t.change(b, t.producer, 16)
		if err := t.producer.Flush(b.Context()); err != nil {
			b.Fatal(err)
		}
		took[i] = workload.CPUTime() - before
	}
	return workload.Quantile(took, 0.5)
}

// ask asks for random keys, one after the other, and returns the mean processor time.
func (t *tallied) ask(b *testing.B, n int) time.Duration {
	before := workload.CPUTime()
	for range n {
		if _, err := sheaf.Ask[sheaf.Ignored](b.Context(), t.producer, t.next()); err != nil {
			b.Fatal(err)
		}
	}
	return (workload.CPUTime() - before) / time.Duration(n)
}

// get reads keys, one after the other, and returns the mean time.
func (t *tallied) get(b *testing.B, n int) time.Duration {
	began := time.Now()
	for i := range n {
		number := i % len(t.counts)
		got, _, err := t.in.Get(b.Context(), workload.KeyOf(uint64(number)))
		t.checkKey(b, number, got, err)
	}
	return time.Since(began) / time.Duration(n)
}
