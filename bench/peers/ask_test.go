package peers_test

import (
	"context"
	"database/sql"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/bench/workload"
)

// BenchmarkAsk measures questions whose answer is durable when it comes: each adds one to a key and returns its count. Between 1 and
// 4,096 callers ask again as soon as they have an answer. Sheaf runs beside SQLite, with a transaction for each question and with one for
// all that wait. An iteration takes a second for each. x-sqlite-group is Sheaf's answers per second divided by those of the latter.
func BenchmarkAsk(b *testing.B) {
	db := openAccounts(b)
	all := []answerer{
		{"sheaf", openAnswering(b, backend.Local(b.TempDir()))},
		{"sqlite", func(key uint64) (int64, error) {
			counts, err := db.add(key)
			return append(counts, 0)[0], err
		}},
		{"sqlite-group", db.inGroups(b)},
	}
	for _, callers := range []int{1, 64, 4096} {
		b.Run(fmt.Sprintf("callers=%d", callers), func(b *testing.B) { compareAnswers(b, callers, all...) })
	}
}

// answerer adds one to a key, and returns its count once that is durable.
type answerer struct {
	name string
	ask  func(key uint64) (int64, error)
}

// compareAnswers lets the callers ask one answerer after the other in each iteration.
func compareAnswers(b *testing.B, callers int, all ...answerer) {
	took := make([][]float64, len(all))
	var ratios []float64
	for b.Loop() {
		answers := map[string]float64{}
		for i, x := range all {
			times := askFor(b, time.Second, callers, x.ask)
			took[i], answers[x.name] = append(took[i], times...), float64(len(times))
		}
		ratios = append(ratios, answers["sheaf"]/answers["sqlite-group"])
	}
	seconds := float64(len(ratios))
	b.ReportMetric(workload.Quantile(ratios, .5), "x-sqlite-group")
	b.ReportMetric(0, "ns/op")
	for i, x := range all {
		b.ReportMetric(workload.Quantile(took[i], .5), x.name+"-p50-ms")
		b.ReportMetric(workload.Quantile(took[i], .99), x.name+"-p99-ms")
		b.ReportMetric(float64(len(took[i]))/seconds, x.name+"-answers/s")
	}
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
				if err != nil || count <= last {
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

type question struct {
	key    uint64
	answer chan answer // has room for one
}

type answer struct {
	count int64
	err   error
}

type accounts struct{ db *sql.DB }

func openAccounts(b *testing.B) accounts {
	db := openSQLite(b).(sqliteStore).db //nolint:forcetypeassert // that is what it returns
	db.SetMaxOpenConns(1)                // SQLite has one writer
	return accounts{db}
}

// add adds one to each key in one transaction, and returns the counts.
func (a accounts) add(keys ...uint64) ([]int64, error) {
	tx, err := a.db.Begin()
	if err != nil {
		return nil, err
	}
	defer tx.Rollback() //nolint:errcheck // does nothing after the commit
	counts := make([]int64, len(keys))
	for i, key := range keys {
		const add = "INSERT INTO tallies VALUES (?, 0, 1) ON CONFLICT DO UPDATE SET count = count + 1 RETURNING count"
		if err := tx.QueryRow(add, int64(key)).Scan(&counts[i]); err != nil {
			return nil, err
		}
	}
	return counts, tx.Commit()
}

// inGroups returns a question that shares its transaction with all that wait.
func (a accounts) inGroups(b *testing.B) func(uint64) (int64, error) {
	group := make(chan question, 4096)
	go a.serve(group)
	b.Cleanup(func() { close(group) })
	return func(key uint64) (int64, error) {
		q := question{key, make(chan answer, 1)}
		group <- q
		a := <-q.answer
		return a.count, a.err
	}
}

// serve answers all questions that wait, after one transaction for them.
func (a accounts) serve(questions <-chan question) {
	for q := range questions {
		all, keys := []question{q}, []uint64{q.key}
		for range len(questions) {
			q := <-questions
			all, keys = append(all, q), append(keys, q.key)
		}
		counts, err := a.add(keys...)
		for i, q := range all {
			if err != nil {
				q.answer <- answer{err: err}
			} else {
				q.answer <- answer{count: counts[i]}
			}
		}
	}
}
