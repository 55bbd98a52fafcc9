//go:build slow

package monitor_test

import (
	"fmt"
	"net/http/httptest"
	"regexp"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/monitor"
)

func TestPageAndMetricsShowTables(t *testing.T) {
	b, state := &bed{T: t}, backend.Local(t.TempDir())
	state.VnodeCapacity, state.Memory, state.CacheDir = 8, 64<<10, t.TempDir()
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: state}, sheaf.App[string, string, int64]{
		Name: "counts", KeyOf: func(k string) string { return k }, Update: func(_ *sheaf.Turn, n *int64, _ string) error { *n++; return nil },
	})
	b.must(err)
	defer func() { b.must(in.Close(t.Context())) }()
	p, err := in.Producer(t.Context(), "p")
	for n := 0; n < 8000 && err == nil; n++ {
		if _, err = p.Send(t.Context(), fmt.Sprint(n%4000)); n%1000 == 999 {
			err = p.Flush(t.Context())
		}
	}
	b.must(err)
	b.handler = monitor.Handler(in, monitor.Options{})
	for _, metric := range []string{"table_hits_total", "table_misses_total", `table_bytes\{in="disk"\}`, `table_bytes\{in="index"\}`, "state_memory_bytes"} {
		if !regexp.MustCompile(`(?m)^sheaf_` + metric + ` [1-9]`).Match(b.get("metrics").Body.Bytes()) {
			t.Errorf("the metrics lack sheaf_%s, or it is 0", metric)
		}
	}
	browser, server := browsertest.Start(t), httptest.NewServer(b.handler)
	defer server.Close()
	browser.Open(server.URL + "/")
	browser.Await("#tables", `local\s+\d+%\s+[\d.]+ [kK]i?B of 6[\d.]+ [kK]i?B`)
	for name, width := range map[string]int{"small phone": 320, "desk": 1280} {
		browser.SetWidth(width)
		browser.WantNothingCutOff()
		browser.Photograph("tables on a " + name)
	}
	browser.WantNoErrors()
}
