//go:build cloud && unix

package rollback

import (
	"context"
	"database/sql"
	"encoding/json"
	"flag"
	"fmt"
	"log"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	_ "github.com/sheaf-go/sheaf/backend/s3"
	"github.com/sheaf-go/sheaf/examples/internal/campaign"
	"github.com/sheaf-go/sheaf/internal/subprocess"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/internal/testkit/servertest"
	"github.com/sheaf-go/sheaf/merger/sqlsink"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
)

var badTime = flag.Duration("bad", 5*time.Second, "how long the bad release runs")

const rate, accounts = 200, 50 // payments in a second

func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}

// payments is a log that has so many payments now. Payment n adds n cents to one of the accounts.
type payments int64

func (payments) Log() string { return "payments" }

func (p payments) Open(_ context.Context, at uint64) (sheaf.Reader[int64], error) {
	return &reader{int64(at), int64(p)}, nil
}

type reader struct{ at, end int64 }

func (r *reader) Read(ctx context.Context, into []int64, _ []uint64) (n int, _ error) {
	for n == 0 {
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(10 * time.Second / rate):
		}
		for ; n < min(10, len(into)) && r.at < r.end; n++ {
			r.at++
			into[n] = r.at
		}
	}
	return n, nil
}

func (*reader) Close() error { return nil }

type (
	account struct{ Payments, Cents int64 }
	receipt struct{ Payment, Balance int64 }
)

// TestMain is also a member: "member CONFIG RELEASE PAYMENTS". The bad release charges every tenth account twice. A trial has no output.
// The release "feeding" has a feed in place of the database, and "member CONFIG books URL" follows that.
func TestMain(m *testing.M) {
	if len(os.Args) != 5 || os.Args[1] != "member" {
		os.Exit(m.Run())
	}
	if os.Args[3] == "books" {
		keepBooks(must(backend.Load(os.Args[2])), os.Args[4])
		return
	}
	release, receipts := os.Args[3], sheaf.NewOutput[receipt]("receipts")
	app := sheaf.App[int64, int64, account]{
		Name: "accounts", KeyOf: func(n int64) int64 { return n % accounts },
		Update: func(t *sheaf.Turn, a *account, n int64) error {
			if a.Payments, a.Cents = a.Payments+1, a.Cents+n; release == "bad" && n%10 == 0 {
				a.Cents += n
			}
			if release != "trial" {
				receipts.Emit(t, receipt{n, a.Cents})
			}
			return nil
		},
	}
	switch release {
	case "trial":
	case "feeding":
		app.Outputs = []sheaf.Outlet{receipts.ToFeed()}
	default:
		app.Outputs = []sheaf.Outlet{receipts.To(sqlsink.New(database(), insert))}
	}
	ctx, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	in := must(sheaf.Open(ctx, sheaf.Config{State: must(backend.Load(os.Args[2])), PinEvery: 2 * time.Second, PinsKept: 48, Retain: 8}, app))
	must(in.Attach(ctx, "payments", payments(must(strconv.Atoi(os.Args[4])))))
	<-ctx.Done()
	must(0, in.Close(context.Background()))
}

func database() *sql.DB { return must(sql.Open("pgx", os.Getenv("SHEAF_TEST_POSTGRES"))) }

func insert(ctx context.Context, tx *sql.Tx, m sheaf.Messages[receipt]) (err error) {
	for i := 0; i < len(m.All) && err == nil; i++ {
		r := m.All[i]
		_, err = tx.ExecContext(ctx, "INSERT INTO receipts (payment, balance, epoch) VALUES ($1, $2, $3)", r.Value.Payment, r.Value.Balance, r.Position.Epoch)
	}
	return err
}

type world struct {
	*testing.T
	tool string
}

// newWorld builds the command, and empties the database.
func newWorld(t *testing.T) (world, *sql.DB) {
	w, db := world{t, filepath.Join(t.TempDir(), "sheaf")}, database()
	t.Cleanup(func() { _ = db.Close() })
	build := exec.Command("go", "-C", "../../..", "build", "-tags", "cloud", "-ldflags=-s", "-o", w.tool, "./cmd/sheaf")
	must(build.Output())
	must(db.Exec("DROP TABLE IF EXISTS receipts, sheaf_positions; CREATE TABLE receipts (payment BIGINT, balance BIGINT, epoch BIGINT)"))
	return w, db
}

func (w world) sheaf(args ...string) string {
	w.Helper()
	cmd := exec.Command(w.tool, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		w.Fatalf("sheaf %q: %v", args, err)
	}
	return string(out)
}

// start starts the members of an elastic cluster, and returns a function that ends them with a signal.
func (w world) start(url string, members int, release, argument string) (stop func(syscall.Signal)) {
	var seeds []string
	for range members {
		seeds = append(seeds, proctest.FreeAddress(w.T))
	}
	var running []*subprocess.Process
	for i, seed := range seeds {
		c := backend.ObjectStore(url, fmt.Sprint("n", i))
		c.Discovery, c.SeedPeers = backend.DiscoveryDynamic, seeds
		c.Cluster.Listen, c.Cluster.Gossip.Listen = proctest.Address(0), seed
		c.Epoch = 200 * time.Millisecond
		running = append(running, campaign.Start(w.T, c, release, argument))
	}
	return func(with syscall.Signal) {
		for _, member := range running {
			if with == syscall.SIGKILL {
				member.Kill()
			} else if err := proctest.Terminate(member); err != nil {
				w.Errorf("a member of the %s release: %v", release, err)
			}
		}
	}
}

// run runs a release as an elastic cluster, until so many payments are sealed and in the database.
func (w world) run(url, release string, members, end int) {
	defer w.start(url, members, release, strconv.Itoa(end))(syscall.SIGTERM)
	for limit := time.Now().Add(2**badTime + 2*time.Minute); time.Now().Before(limit); <-time.After(300 * time.Millisecond) {
		var state struct {
			Epoch   int
			Events  int
			Vnodes  []struct{}
			Outputs []struct{ Epoch int }
		}
		out, _ := exec.Command(w.tool, "inspect", "--json", "--state", url).Output() // at first there is no store
		if json.Unmarshal(out, &state) == nil && state.Events == end && len(state.Vnodes) == members && (release == "trial" || state.Outputs[0].Epoch == state.Epoch) {
			return
		}
	}
	w.Fatalf("the %s release has not come to payment %d", release, end)
}

func TestBadReleaseIsRolledBack(t *testing.T) {
	server := servertest.Servers()[0]
	production, trial, backups := server.URL(t), server.URL(t), server.URL(t)
	w, db := newWorld(t)
	good := 5 * rate
	bad := good + int(badTime.Seconds())*rate

	w.run(production, "good", 3, good)
	released := time.Now().Format(time.RFC3339Nano)
	w.run(production, "bad", 3, bad)

	w.sheaf("fork", "--state", production, "--time", released, "--to", trial)
	w.run(trial, "trial", 1, bad)
	diff := w.sheaf("diff", "--state", trial, "--other", production)
	if changed := regexp.MustCompile(`(?m)^~ [1-4]?0  Cents: \d+ → \d+$`).FindAllString(diff, -1); len(changed) != 5 || !strings.Contains(diff, "\n5 keys changed, 0 removed, 0 added") {
		t.Errorf("want the cents of every tenth account: %s", diff)
	}

	printed := w.sheaf("rollback", "--state", production, "--time", released)
	t.Log(diff, printed)
	resetSink(db, printed)
	w.run(production, "good", 3, bad+rate)
	w.wantPlain(production, db, int64(bad+rate))

	restored := server.URL(t)
	w.sheaf("backup", "--state", production, "--to", backups)
	w.sheaf("restore", "--from", backups, "--state", restored)
	w.sheaf("rescale", "--state", restored, "--vnodes", "7")
	w.wantPlain(restored, db, int64(bad+rate))
}

// resetSink does with the database what a command has printed.
func resetSink(db *sql.DB, printed string) {
	step := regexp.MustCompile(`output receipts: .* delete its messages of epochs above (\d+), and set its position to "(.*)"`).FindStringSubmatch(printed)
	must(db.Exec("DELETE FROM receipts WHERE epoch > $1", must(strconv.Atoi(step[1]))))
	must(db.Exec("UPDATE sheaf_positions SET position = $1 WHERE output = 'receipts'", step[2]))
}

func rowsOf(db *sql.DB) map[receipt]int {
	rows := map[receipt]int{}
	for found := must(db.Query("SELECT payment, balance FROM receipts")); found.Next(); {
		var r receipt
		must(0, found.Scan(&r.Payment, &r.Balance))
		rows[r]++
	}
	return rows
}

// wantPlain compares the states and the rows with those of a plain loop.
func (w world) wantPlain(url string, db *sql.DB, end int64) {
	want, wantRows, got, rows := map[int64]account{}, map[receipt]int{}, map[int64]account{}, rowsOf(db)
	for n := int64(1); n <= end; n++ {
		a := want[n%accounts]
		want[n%accounts] = account{a.Payments + 1, a.Cents + n}
		wantRows[receipt{n, a.Cents + n}]++
	}
	for text := range strings.Lines(w.sheaf("export", "--state", url)) {
		var line struct {
			Key   int64
			State account
		}
		must(0, json.Unmarshal([]byte(text), &line))
		got[line.Key] = line.State
	}
	if !maps.Equal(got, want) || !maps.Equal(rows, wantRows) {
		w.Errorf("got %d rows and %v, want %d rows and %v", len(rows), got, len(wantRows), want)
	}
}
