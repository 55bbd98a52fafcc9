//go:build slow

package monitor_test

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/browsertest"
	"github.com/sheaf-go/sheaf/monitor"
)

func TestPageAndMetricsShowTheLevel(t *testing.T) {
	b := &bed{T: t}
	held := sheaf.Config{State: backend.Config{VnodeCapacity: 8}}
	in, err := sheaf.Open(storehook.WithLevel(t.Context(), 10), held, sheaf.App[string, string, int64]{
		Name:   "counts",
		KeyOf:  func(k string) string { return k },
		Update: func(*sheaf.Turn, *int64, string) error { return nil },
	})
	b.must(err)
	defer func() { b.must(in.Close(t.Context())) }()
	b.handler = monitor.Handler(in, monitor.Options{})
	if !strings.Contains(b.get("metrics").Body.String(), "\nsheaf_level 10\n") {
		t.Error("the metrics lack sheaf_level 10")
	}

	browser, server := browsertest.Start(t), httptest.NewServer(b.handler)
	defer server.Close()
	browser.Open(server.URL + "/")
	browser.Await("#about", `level 10`)
	browser.WantNoErrors()
}
