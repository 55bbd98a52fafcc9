//go:build slow

package monitor_test

import (
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/monitor"
)

func TestPageAndMetricsShowTheBill(t *testing.T) {
	browser, b := browsertest.Start(t), &bed{T: t}
	cfg := sheaf.Config{State: backend.Config{VnodeCapacity: 8}, RecordsPerSecond: 0.01}
	in, err := sheaf.Open(t.Context(), cfg, sheaf.App[string, string, int64]{
		Name:   "counts",
		KeyOf:  func(k string) string { return k },
		Update: func(*sheaf.Turn, *int64, string) error { return nil },
	})
	b.must(err)
	p, err := in.Producer(t.Context(), "p")
	b.must(err)
	b.handler = monitor.Handler(in, monitor.Options{})
	wantMetric := func(line string) {
		t.Helper()
		if !strings.Contains(b.get("metrics").Body.String(), "\n"+line+"\n") {
			t.Errorf("the metrics lack %s", line)
		}
	}
	server := httptest.NewServer(b.handler)
	defer server.Close()
	browser.Open(server.URL + "/")
	browser.Await("#requests td:nth-child(2)", `^0\.00$`)
	wantMetric("sheaf_over_budget 0")

	var caller sync.WaitGroup
	defer caller.Wait()
	defer func() { b.must(in.Close(t.Context())) }()
	caller.Go(func() {
		for err := error(nil); err == nil; { // until the instance closes
			_, err = sheaf.Ask[sheaf.Ignored](t.Context(), p, "ann")
		}
	})
	browser.Await("#requests td:nth-child(2)", `[1-9]`)
	browser.Await("#budget:not([hidden])", `raise state.records_per_second`)
	wantMetric("sheaf_over_budget 1")
	browser.Photograph("a budget that is spent")
	browser.WantNoErrors()
}
