package bench_test

import (
	"fmt"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
)

// supply lets an account add an item to a stock, and earn a cent once the stock has replied.
type supply struct{ Stock string }

func (c supply) Answer(t *entity.Turn, a *Account) (int64, error) {
	if _, err := entity.AskStep(t, c.Stock, restock{1}).Stays().Wait(); err != nil {
		return 0, err
	}
	a.Cents++
	return a.Cents, nil
}

// BenchmarkStep measures a command that waits for a step: an entity (durable actor) asks one of 100
// others, waits for the reply, changes its state, and replies to its caller. The baseline is a
// command that changes the same state and replies at once. The rows give the number of concurrent
// callers, each of which has its own entity. Callers are in the same process, use no HTTP, and
// check every reply. The store is that of backend.Disk. BenchmarkCarts has
// the same work over HTTP, beside other systems.
//
// The two commands take turns, and each figure is the median of the rounds.
//
//   - answers/s: the replies per second to the command with a step.
//   - plain answers/s: the same for the baseline.
//   - step/plain: the first rate divided by the second. Higher is better, and 1 means that a step
//     costs nothing.
func BenchmarkStep(b *testing.B) {
	for _, callers := range []int{1, 64} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			s := openSuppliers(b, callers)
			var step, plain rates
			inRounds(b, func() {
				step = append(step, s.measure(s.askWithStep))
				plain = append(plain, s.measure(s.askPlain))
			})
			s.checkStocks(int64(len(step) * callers * s.each))
			b.ReportMetric(step.median(), "answers/s")
			b.ReportMetric(plain.median(), "plain-answers/s")
			b.ReportMetric(step.over(plain), "step/plain")
		})
	}
}

// BenchmarkReadAfterWrite measures a common pair: a command to an entity (durable actor), and then
// entity.Get of its state. The baseline is the command alone. The rows give the number of concurrent
// callers, each of which has its own entity, and checks what it reads. The store is that of
// backend.Disk. The two take turns, and each figure is the median of the rounds.
//
//   - pairs/s: the pairs of a command and a read per second.
//   - commands/s: the commands per second without the read.
//   - pair/command: the first rate divided by the second. Higher is better, and 1 means that a read
//     costs nothing.
func BenchmarkReadAfterWrite(b *testing.B) {
	for _, callers := range []int{1, 64} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			s := openSuppliers(b, callers)
			var pairs, commands rates
			inRounds(b, func() {
				pairs = append(pairs, s.measure(s.askAndRead))
				commands = append(commands, s.measure(s.askPlain))
			})
			b.ReportMetric(pairs.median(), "pairs/s")
			b.ReportMetric(commands.median(), "commands/s")
			b.ReportMetric(pairs.over(commands), "pair/command")
		})
	}
}

const suppliedStocks = 100

// suppliers are the callers of these benchmarks, with their app.
type suppliers struct {
	b     *testing.B
	in    *entity.Instance[Kinds]
	each  int     // requests of a caller in a round
	cents []int64 // what its account must have, by caller
}

func openSuppliers(b *testing.B, callers int) *suppliers {
	app := entity.NewApp[Kinds]("steps",
		entity.Answers[supply](), entity.Answers[restock](), entity.Answers[deposit]())
	in, err := sheaf.Open(b.Context(), sheaf.Config{State: backend.Disk(b.TempDir())}, app)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { closeInstance(b, in.Close) })
	return &suppliers{b: b, in: in, each: scale(500, 2500), cents: make([]int64, callers)}
}

func (s *suppliers) askWithStep(account string, n int) (int64, error) {
	return entity.Ask(s.b.Context(), s.in, account, supply{strconv.Itoa(n % suppliedStocks)})
}

func (s *suppliers) askPlain(account string, _ int) (int64, error) {
	return entity.Ask(s.b.Context(), s.in, account, deposit{1})
}

func (s *suppliers) askAndRead(account string, n int) (int64, error) {
	if _, err := s.askPlain(account, n); err != nil {
		return 0, err
	}
	read, err := entity.Get[Account](s.b.Context(), s.in, account)
	return read.Cents, err
}

// measure returns the replies per second to a command that adds a cent.
func (s *suppliers) measure(ask func(account string, n int) (int64, error)) float64 {
	var all sync.WaitGroup
	began := time.Now()
	for caller := range s.cents {
		all.Go(func() {
			account := strconv.Itoa(caller)
			for n := range s.each {
				s.cents[caller]++
				if got, err := ask(account, caller+n); err != nil || got != s.cents[caller] {
					s.b.Errorf("account %s: got %d, %v, want %d", account, got, err, s.cents[caller])
					return
				}
			}
		})
	}
	all.Wait()
	if s.b.Failed() {
		s.b.FailNow()
	}
	return float64(len(s.cents)*s.each) / time.Since(began).Seconds()
}

// checkStocks checks that each step has counted once.
func (s *suppliers) checkStocks(steps int64) {
	var items int64
	for i := range suppliedStocks {
		stock, err := entity.Get[Stock](s.b.Context(), s.in, strconv.Itoa(i))
		if err != nil {
			s.b.Fatal(err)
		}
		items += stock.Items
	}
	if items != steps {
		s.b.Fatalf("the stocks have %d items after %d steps", items, steps)
	}
}
