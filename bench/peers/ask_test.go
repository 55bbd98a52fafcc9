package peers_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/bench/peers/internal/contest"
	"github.com/sheaf-go/sheaf/bench/workload"
)

// BenchmarkAsk measures questions whose answer is durable when it comes: each adds one to a key and
// returns its count. Between 1 and 4,096 callers ask again as soon as they have an answer. After a
// warm-up, a round gives each system 0.4 s, and then 0.4 s more in the reverse order. A rate counts
// the time until the last answer. x-sqlite is Sheaf's rate divided by that of the fastest SQLite.
//
// SQLite has prepared statements, an exclusive lock, and a write-ahead log that is synced at each
// commit. A lone caller runs its own transactions, and several callers share one for all that wait.
// The variant go is modernc.org/sqlite with database/sql, and an upsert with RETURNING. The variant
// c-returning is the system's C library with the same statement, and c-select has a SELECT after the
// upsert instead. In SQLite's favour, these two make one call from Go to C for a whole transaction.
func BenchmarkAsk(b *testing.B) {
	variants := openSQLiteVariants(b)
	ask := openAnswering(b, backend.Local(b.TempDir()))
	for _, callers := range []int{1, 64, 4096} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) { compareAnswers(b, callers, ask, variants) })
	}
}

// answerer adds one to a key, and returns its count once that is durable.
type answerer struct {
	name string
	ask  func(key uint64) (int64, error)
}

// compareAnswers lets the callers ask Sheaf and each variant of SQLite in turn.
func compareAnswers(b *testing.B, callers int, ours func(uint64) (int64, error), variants []sqliteVariant) {
	const warmUp, pass, rate = 100 * time.Millisecond, 400 * time.Millisecond, "-answers/s"
	systems := []answerer{{"sheaf", ours}}
	var theirRates []string
	for _, v := range variants {
		systems = append(systems, answerer{v.name, v.add.forCallers(b, callers)})
		theirRates = append(theirRates, v.name+rate)
	}
	for _, s := range systems {
		askFor(b, warmUp, callers, s.ask)
	}
	all := contest.Rounds{}
	for b.Loop() {
		delays, elapsed := map[string][]float64{}, map[string]time.Duration{}
		for order := range 2 {
			for _, s := range contest.Order(order, systems) {
				began := time.Now()
				took := askFor(b, pass, callers, s.ask)
				elapsed[s.name] += time.Since(began)
				delays[s.name] = append(delays[s.name], took...)
			}
		}
		for name, took := range delays {
			all.Add(name+rate, float64(len(took))/elapsed[name].Seconds())
			all.Add(name+"-p50-ms", workload.Quantile(took, .5))
			all.Add(name+"-p99-ms", workload.Quantile(took, .99))
		}
	}
	all.Compare("x-sqlite", "sheaf"+rate, theirRates...)
	all.Report(b)
}

// askFor lets callers ask for some time, and returns how long each answer took, in milliseconds.
func askFor(b *testing.B, d time.Duration, callers int, ask func(uint64) (int64, error)) (took []float64) {
	var mu sync.Mutex
	var all sync.WaitGroup
	end := time.Now().Add(d)
	for i := range callers {
		all.Go(func() {
			var own []float64
			for last := int64(0); time.Now().Before(end); {
				began := time.Now()
				count, err := ask(uint64(i))
				if err != nil || count < 1 || last > 0 && count != last+1 {
					b.Errorf("got the count %d after %d: %v", count, last, err)
					return
				}
				last = count
				own = append(own, float64(time.Since(began).Nanoseconds())/1e6)
			}
			mu.Lock()
			defer mu.Unlock()
			took = append(took, own...)
		})
	}
	all.Wait()
	return took
}

// openAnswering returns a question to Sheaf on a local store.
func openAnswering(b *testing.B, state backend.Config) func(uint64) (int64, error) {
	p := openProducer(b, state, sheaf.App[uint64, uint64, int64]{
		Name: "answering", KeyOf: func(key uint64) uint64 { return key },
		Update: func(t *sheaf.Turn, count *int64, _ uint64) error {
			*count++
			sheaf.Answer(t, *count)
			return nil
		},
	})
	return func(key uint64) (int64, error) { return sheaf.Ask[int64](context.Background(), p.Producer, key) }
}

// producing is a producer with its instance.
type producing[K sheaf.Key, E, S any] struct {
	*sheaf.Producer[K, E]
	in *sheaf.Instance[K, E, S]
}

func openProducer[K sheaf.Key, E, S any](b *testing.B, state backend.Config, app sheaf.App[K, E, S]) producing[K, E, S] {
	ctx := context.Background()
	in, err := sheaf.Open(ctx, sheaf.Config{State: state}, app)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = in.Close(ctx) })
	p, err := in.Producer(ctx, "callers")
	if err != nil {
		b.Fatal(err)
	}
	return producing[K, E, S]{p, in}
}
