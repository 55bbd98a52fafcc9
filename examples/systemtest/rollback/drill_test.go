//go:build cloud && unix

package rollback

import (
	"context"
	"database/sql"
	"maps"
	"os/signal"
	"regexp"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/servertest"
	"github.com/sheaf-go/sheaf/merger/sqlsink"
)

// keepBooks follows the receipts in a store, and writes to the database the sum of each account's balances so far.
func keepBooks(state backend.Config, accountsURL string) {
	receipts := sheaf.NewOutput[receipt]("receipts")
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	in := must(sheaf.Open(ctx, sheaf.Config{State: state, Retain: 8}, sheaf.App[int64, receipt, int64]{
		Name: "books", KeyOf: func(r receipt) int64 { return r.Payment % accounts },
		Outputs: []sheaf.Outlet{receipts.To(sqlsink.New(database(), insert))},
		Update: func(t *sheaf.Turn, sum *int64, r receipt) error {
			*sum += r.Balance
			receipts.Emit(t, receipt{r.Payment, *sum})
			return nil
		},
	}))
	for { // the other app may not have begun its store yet
		if _, err := in.Follow(ctx, "accounts", receipts.FromStore(backend.ObjectStore(accountsURL, "books"))); err == nil || ctx.Err() != nil {
			break
		}
		<-time.After(200 * time.Millisecond)
	}
	<-ctx.Done()
	must(0, in.Close(context.Background()))
}

// backUpEvery makes some backups by a schedule, and keeps the newest.
func (w world) backUpEvery(period time.Duration, times int, state, to, keep string) {
	for range times {
		<-time.After(period)
		w.sheaf("backup", "--state", state, "--to", to, "--keep", keep)
	}
}

func (w world) awaitRows(db *sql.DB, want int) {
	rows := 0
	for limit := time.Now().Add(3 * time.Minute); rows < want; <-time.After(200 * time.Millisecond) {
		if must(0, db.QueryRow("SELECT count(*) FROM receipts").Scan(&rows)); time.Now().After(limit) {
			w.Fatalf("the database has %d rows of %d", rows, want)
		}
	}
}

// TestTwoAppsReturnFromScheduledBackups follows "Restoring both apps" at Output.ToFeed, with
// nothing but what the commands print.
func TestTwoAppsReturnFromScheduledBackups(t *testing.T) {
	const end = 60 * rate
	server := servertest.Servers()[0]
	w, db := newWorld(t)
	run := func(first, second string) (stop func(syscall.Signal)) {
		stopFirst, stopSecond := w.start(first, 2, "feeding", strconv.Itoa(end)), w.start(second, 2, "books", first)
		return func(with syscall.Signal) { stopFirst(with); stopSecond(with) }
	}
	first, second, firstBackups, secondBackups := server.URL(t), server.URL(t), server.URL(t), server.URL(t)
	stop := run(first, second)
	w.awaitRows(db, rate)
	var schedules sync.WaitGroup
	schedules.Go(func() { w.backUpEvery(7*time.Second, 2, first, firstBackups, "1") })
	schedules.Go(func() { w.backUpEvery(5*time.Second, 5, second, secondBackups, "4") })
	schedules.Wait()
	stop(syscall.SIGKILL)
	t.Log(len(rowsOf(db)), " rows when the stores are lost\n", w.sheaf("backups", "--state", firstBackups), w.sheaf("backups", "--state", secondBackups))

	first, second = server.URL(t), server.URL(t) // nothing reads the old ones again
	printed := w.sheaf("restore", "--from", firstBackups, "--state", first)
	holds := regexp.MustCompile(`feed receipts: .* --cut SOURCE=(\d+)`).FindStringSubmatch(printed)[1]
	printed += w.sheaf("restore", "--from", secondBackups, "--state", second, "--cut", "accounts="+holds)
	t.Log(printed)
	resetSink(db, printed)
	defer run(first, second)(syscall.SIGTERM)
	w.awaitRows(db, end)

	want, balances, sums := map[receipt]int{}, map[int64]int64{}, map[int64]int64{}
	for n := int64(1); n <= end; n++ {
		balances[n%accounts] += n
		sums[n%accounts] += balances[n%accounts]
		want[receipt{n, sums[n%accounts]}]++
	}
	if got := rowsOf(db); !maps.Equal(got, want) {
		t.Errorf("the database has %d different rows, which are not the %d of a plain loop", len(got), len(want))
	}
}
