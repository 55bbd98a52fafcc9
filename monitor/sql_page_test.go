//go:build slow

package monitor_test

import (
	"net/http/httptest"
	"regexp"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/inside"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/monitor"
)

// runQuery types a query, and runs it by keyboard.
func (s *site) runQuery(text string) {
	s.Eval(`document.getElementById("sql-text").focus(), document.getElementById("sql-text").select()`)
	s.Press(text + browsertest.Tab + browsertest.Enter)
}

func (m *fakeMirror) awaitHanging(t *testing.T, want int32) {
	t.Helper()
	// It is shorter than the limit of a query, which would end it too.
	for end := time.Now().Add(20 * time.Second); m.hanging.Load() != want; <-time.After(10 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("%d queries run, want %d", m.hanging.Load(), want)
		}
	}
}

func TestPageRunsQueries(t *testing.T) {
	s := &site{Browser: browsertest.Start(t), t: t}
	in := openTreasury(t)
	s.Open(pageOf(t, in, monitor.Options{States: true}))
	s.Click(`#kinds a[href$="sql"]`)
	s.Await("#no-sql", `no open SQL mirror`)

	m := addMirror(in, &fakeMirror{name: "wallet"})
	s.Click(`#kinds a[href$="engine"]`)
	s.Await("#sql", `^$`)
	s.Click(`#kinds a[href$="sql"]`)
	s.Await("#sql-tables", `payout _id, _tenant, iban, <script>.*wallet _id, _tenant, cents`)

	// Names and values stay text, and numbers exact.
	s.TabTo(`[data-table="wallet"]`)
	s.Press(browsertest.Enter)
	s.Await("#sql-rows thead", regexp.QuoteMeta(hostile))
	s.Await("#sql-rows tbody", regexp.QuoteMeta(hostile)+`\s+9007199254740993\s+2\.0\s+NULL\s+\[18446744073709551615]`)
	s.TabTo("#sql-rows")
	s.look("sql")

	s.runQuery("more")
	s.Await("#sql-summary", `first 1,000 rows. There are more`)
	s.runQuery("large")
	s.Await("#sql-rows td", `^x+ … and 4,192,304 more$`)
	s.runQuery("late")
	s.Await("#sql-error", `^integer overflow$`)
	s.Await("#sql-rows", `^$`)
	s.runQuery(hostile)
	s.Await("#sql-error", "no such table: "+regexp.QuoteMeta(hostile))

	// A query ends in the program when the reader stops it, or leaves.
	s.runQuery("hang")
	m.awaitHanging(t, 1)
	s.Press(browsertest.Tab + browsertest.Enter)
	s.Await("#sql-summary", `Stopped`)
	m.awaitHanging(t, 0)
	s.runQuery("hang")
	m.awaitHanging(t, 1)
	s.WantNoErrors()
	s.Open("about:blank")
	m.awaitHanging(t, 0)
}

func TestPageOfAStreamAppHasTheQueryBox(t *testing.T) {
	s := &site{Browser: browsertest.Start(t), t: t}
	in, err := sheaf.Open(t.Context(), sheaf.Config{}, sheaf.App[string, string, int64]{
		Name:   "counter",
		KeyOf:  func(k string) string { return k },
		Update: func(*sheaf.Turn, *int64, string) error { return nil },
	})
	s.must(err)
	defer in.Close(t.Context())
	inside.PartsOf[int64](in).Mirrors.Add(&fakeMirror{name: "states"})
	server := httptest.NewServer(monitor.Handler(in, monitor.Options{States: true}))
	defer server.Close()

	s.Open(server.URL)
	s.Click(`[data-table="states"]`)
	s.Await("#sql-summary", `^1 row\.$`)
	s.WantNoErrors()
}
