//go:build slow

package main_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	signals "os/signal"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/sqlrows"
	"github.com/sheaf-go/sheaf/monitor"
	"github.com/sheaf-go/sheaf/query"
	"github.com/sheaf-go/sheaf/query/sqlite"
)

type (
	invoicing struct{ Invoice *Invoice }
	Invoice   struct {
		Customer string
		Cents    int64
		Serial   uint64
		Rate     float64
		Paid     bool
		Sent     time.Time
		Tags     []string
	}
	issueInvoice Invoice
)

func (c issueInvoice) Apply(_ *entity.Turn, x *Invoice) error {
	*x = Invoice(c)
	return nil
}

// serveInvoices runs a program with a mirror and two invoices, and returns its store and the URL of its monitor.
func serveInvoices(t *testing.T) (in *entity.Instance[invoicing], dir, url string) {
	dir = filepath.Join(t.TempDir(), "state")
	app := entity.NewApp[invoicing]("invoicing", entity.Applies[issueInvoice]())
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Local(dir)}, app)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(monitor.Handler(in, monitor.Options{States: true}))
	t.Cleanup(func() {
		server.Close()
		_ = in.Close(t.Context()) // that has ended
		<-in.Done()
	})

	sent := time.Date(2027, 3, 1, 12, 0, 0, 5e8, time.FixedZone("", 3600))
	first := issueInvoice{"=1+1", -5, math.MaxUint64, 2, true, sent, []string{"a"}}
	_, err = query.Open(t.Context(), in, sqlite.Default())
	err = errors.Join(err, entity.Tell(t.Context(), in, "1", first))
	err = errors.Join(err, entity.Tell(t.Context(), in, "2", issueInvoice{Customer: "\x1b[2J", Cents: 1<<53 + 1}))
	if err := errors.Join(err, in.Flush(t.Context())); err != nil {
		t.Fatal(err)
	}
	return in, dir, server.URL
}

func TestSQLPrintsTheSameForAStoreAndItsProgram(t *testing.T) {
	t.Parallel()
	_, dir, url := serveInvoices(t)
	const text = `SELECT _id, Customer, Cents, Serial, Rate, Paid, Sent, Tags, _id FROM invoice ORDER BY 1`
	const lines = `{"_id":"1","customer":"=1+1","cents":-5,"serial":18446744073709551615,"rate":2.0,"paid":true,` +
		`"sent":"2027-03-01T11:00:00.5Z","tags":["a"],"_id_2":"1"}` + "\n" +
		`{"_id":"2","customer":"\u001b[2J","cents":9007199254740993,"serial":0,"rate":0.0,"paid":false,` +
		`"sent":null,"tags":[],"_id_2":"2"}` + "\n"
	for format, want := range map[string]string{
		"--json=false": lines,
		"--json":       lines,
		"--csv":        `1,"'=1+1",-5,18446744073709551615,2.0,true,2027-03-01T11:00:00.5Z,"[""a""]",1` + "\n",
		"--table":      `2    "\x1b[2J"  9007199254740993`,
	} {
		ofStore := call(t, "sql", "--state", dir, format, text).want(t, 0).out
		ofProgram := call(t, "sql", url, text, format).want(t, 0).out
		if ofStore != ofProgram || !strings.Contains(ofStore, want) {
			t.Errorf("%s: got\n%sand of the program\n%swant in both\n%s", format, ofStore, ofProgram, want)
		}
	}
}

func TestSQLReadsAKeptEpoch(t *testing.T) {
	t.Parallel()
	in, dir, url := serveInvoices(t)
	call(t, "pin", "--state", dir, "--name", "before").want(t, 0)
	if err := entity.Tell(t.Context(), in, "3", issueInvoice{Cents: 1}); err != nil {
		t.Fatal(err)
	}
	const text = "SELECT count(*) AS n FROM invoice"
	got := call(t, "sql", "--state", dir, "--pin", "before", text).want(t, 0).out +
		call(t, "sql", "--state", dir, text).want(t, 0).out + call(t, "sql", url, text).want(t, 0).out
	if want := "{\"n\":2}\n{\"n\":3}\n{\"n\":3}\n"; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

// endlessTable is the beginning of a query whose table n never ends.
const endlessTable = "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n) "

func TestSQLPrintsAllRowsOrFails(t *testing.T) {
	t.Parallel()
	_, dir, url := serveInvoices(t)
	for _, source := range []string{"--state=" + dir, url} {
		all := call(t, "sql", source, endlessTable+"SELECT i FROM n LIMIT 5000").want(t, 0).out
		if n := strings.Count(all, "\n"); n != 5000 {
			t.Errorf("%s: got %d rows, want 5000", source, n)
		}
		const overflow = endlessTable + "SELECT abs(-9223372036854775805 - i) FROM n"
		call(t, "sql", source, overflow).want(t, 1, "incomplete, and ends with row 2", "overflow")
		call(t, "sql", source, "SELECT * FROM invoices").want(t, 1, "invoices")
		call(t, "sql", source, "DELETE FROM invoice").want(t, 1)
	}
}

func TestSQLLeavesNoFile(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("it has no signals")
	}
	_, dir, _ := serveInvoices(t)
	for _, signal := range []os.Signal{os.Interrupt, syscall.SIGHUP, syscall.SIGPIPE} {
		if signal == syscall.SIGHUP && signals.Ignored(signal) { // under nohup, the command rightly goes on
			continue
		}
		temporary := t.TempDir()
		cmd := exec.CommandContext(t.Context(), os.Args[0], "sql", "--state", dir,
			endlessTable+"SELECT i, (SELECT count(*) FROM invoice) FROM n")
		cmd.Env = append(os.Environ(), asSheaf+"=1", "TMPDIR="+temporary)
		out, err := cmd.StdoutPipe()
		if err := errors.Join(err, cmd.Start()); err != nil {
			t.Fatal(err)
		}
		if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
			t.Fatal(err)
		}

		if signal == syscall.SIGPIPE {
			err = out.Close()
		} else {
			err = cmd.Process.Signal(signal)
			_, _ = io.Copy(io.Discard, out) // it ends with the process
		}
		ending := cmd.Wait()
		left, readErr := os.ReadDir(temporary)
		if err := errors.Join(err, readErr); err != nil || len(left) > 0 || ending == nil {
			t.Errorf("%v: the command has ended with %v, and left %v (%v)", signal, ending, left, err)
		}
	}
}

func TestSQLSaysWhyAServerGivesNoRows(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.HandleFunc("/guarded/sql", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer ann" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.Header().Set("Content-Type", sqlrows.MediaType)
		fmt.Fprintln(w, `{"Columns":["a"]}`, `{"Row":["n1"]}`) // and no end
	})
	mux.HandleFunc("/page/sql", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "<p>Sign in") })
	mux.Handle("/moved/sql", http.RedirectHandler("/guarded/sql", http.StatusTemporaryRedirect))
	server := httptest.NewServer(mux)
	defer server.Close()
	headers := filepath.Join(t.TempDir(), "headers")
	if err := os.WriteFile(headers, []byte("Authorization: Bearer ann\n"), 0o600); err != nil {
		t.Fatal(err)
	}

	call(t, "sql", server.URL+"/guarded", "SELECT 1").want(t, 1, "401", "--header-file")
	call(t, "sql", server.URL+"/guarded", "SELECT 1", "--header-file", headers).want(t, 1, "incomplete", "broken off")
	call(t, "sql", server.URL+"/moved", "SELECT 1", "--header-file", headers).want(t, 1, "307")
	call(t, "sql", server.URL+"/page", "SELECT 1").want(t, 1, "give the URL of the monitor")
}

func TestSQLRefusesAWrongCommandLine(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"":                                  "either --state or the URL",
		"VALUES(1)":                         "either --state or the URL",
		"--state x SELECT 1":                "one argument in quotes",
		"--state x --csv --json VALUES(1)":  "only one of --csv",
		"--state x --header-file h SELECT1": "--header-file needs the URL",
		"ftp://x VALUES(1)":                 "want the URL of a monitor",
		"ftp://x VALUES(1) --epoch 3":       "need --state",
	} {
		call(t, strings.Fields("sql "+args)...).want(t, 2, want, "see sheaf sql -h")
	}
}
