package bench_test

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// BenchmarkContinuousBackup measures how much the setting state.backup slows down commands. Two apps
// on backend.Disk each have 10,000 small entities (durable actors). One backs up to a folder on the
// same disk, so its writes and syncs compete with those of the store. The other is the baseline. The
// rows give the number of concurrent callers, each of which waits for its reply.
//
// The apps take turns of three seconds, for five rounds, and each figure is the median of the rounds.
//
//   - commands/s: the replies per second with the backup.
//   - plain commands/s: the same for the baseline.
//   - backup/plain: the first rate divided by the second. Higher is better, and 1 means that the
//     backup costs nothing.
//   - backups/s: the backups that were made per second meanwhile.
func BenchmarkContinuousBackup(b *testing.B) {
	const turn = 3 * time.Second
	for _, callers := range []int{1, 64} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			state := backend.Disk(b.TempDir())
			state.Backup = b.TempDir()
			backedUp := openDepositors(b.Context(), b, state)
			plain := openDepositors(b.Context(), b, backend.Disk(b.TempDir()))
			var with, without, backups rates
			for range 5 {
				without = append(without, plain.measure(callers, turn))
				plain.awaitRest()
				before := backedUp.in.Status().Backup.Number
				with = append(with, backedUp.measure(callers, turn))
				backups = append(backups, float64(backedUp.in.Status().Backup.Number-before)/turn.Seconds())
				backedUp.awaitRest()
			}
			b.ReportMetric(with.median(), "commands/s")
			b.ReportMetric(without.median(), "plain-commands/s")
			b.ReportMetric(with.over(without), "backup/plain")
			b.ReportMetric(backups.median(), "backups/s")
			hideTime(b)
		})
	}
}

// BenchmarkLease measures how much the lease slows down commands. Two apps on backend.Disk each have
// 10,000 small entities (durable actors), and back up to a bucket in memory. One has the setting
// state.restore_if_empty, so it checks its lease before each write to its journal and each commit. The
// other is the baseline, whose replies need no lease. The rows give the number of concurrent callers,
// each of which waits for its reply.
//
// The apps take turns of one second, for twenty rounds, and each goes first in half of them. Each
// figure is the median of the rounds.
//
//   - commands/s: the replies per second with the lease.
//   - plain commands/s: the same for the baseline.
//   - lease/plain: the first rate divided by the second. Higher is better, and 1 means that the
//     lease costs nothing.
func BenchmarkLease(b *testing.B) {
	for _, callers := range []int{1, 64} {
		b.Run(fmt.Sprint("callers=", callers), func(b *testing.B) {
			bound, plain := openWithBucket(b, true), openWithBucket(b, false)
			var with, without rates
			turns := []func(){
				func() { with = append(with, bound.takeTurn(callers)) },
				func() { without = append(without, plain.takeTurn(callers)) },
			}
			for round := range 20 {
				turns[round%2]()
				turns[1-round%2]()
			}
			b.ReportMetric(with.median(), "commands/s")
			b.ReportMetric(without.median(), "plain-commands/s")
			b.ReportMetric(with.over(without), "lease/plain")
			hideTime(b)
		})
	}
}

func openWithBucket(b *testing.B, isBound bool) *depositors {
	state := backend.Disk(b.TempDir())
	state.Backup = "s3://backups/deposits" // the hook takes its place
	state.RestoreIfEmpty = isBound
	bucket, err := backend.InProcess().Open(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = bucket.Close() }) // memory cannot fail
	return openDepositors(storehook.WithBackup(b.Context(), bucket.Objects()), b, state)
}

// takeTurn returns the replies of one second, once the app is at rest again.
func (d *depositors) takeTurn(callers int) float64 {
	defer d.awaitRest()
	return d.measure(callers, time.Second)
}

const depositorAccounts = 10_000

// depositors is one of those apps.
type depositors struct {
	b    *testing.B
	in   *entity.Instance[Kinds]
	sent atomic.Int64
}

func openDepositors(ctx context.Context, b *testing.B, state backend.Config) *depositors {
	app := entity.NewApp[Kinds]("deposits", entity.Answers[deposit]())
	in, err := sheaf.Open(ctx, sheaf.Config{State: state}, app)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { closeInstance(b, in.Close) })
	d := &depositors{b: b, in: in}
	for d.sent.Load() < depositorAccounts {
		d.measure(64, 100*time.Millisecond)
	}
	d.awaitRest()
	return d
}

// measure returns the replies per second.
func (d *depositors) measure(callers int, turn time.Duration) float64 {
	var all sync.WaitGroup
	began, before := time.Now(), d.sent.Load()
	for range callers {
		all.Go(func() {
			for time.Since(began) < turn {
				account := strconv.FormatInt(d.sent.Add(1)%depositorAccounts, 10)
				if _, err := entity.Ask(d.b.Context(), d.in, account, deposit{1}); err != nil {
					d.b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	if d.b.Failed() {
		d.b.FailNow()
	}
	return float64(d.sent.Load()-before) / time.Since(began).Seconds()
}

// awaitRest waits until the app has committed and backed up all, so that it does not slow the other.
func (d *depositors) awaitRest() {
	if err := d.in.Flush(d.b.Context()); err != nil {
		d.b.Fatal(err)
	}
	for range 6000 {
		if st := d.in.Status(); st.Backup.Location == "" || st.Backup.Epoch == st.Epoch {
			return
		}
		pause(d.b, 10*time.Millisecond)
	}
	d.b.Fatalf("the backup does not catch up: %+v", d.in.Status())
}
