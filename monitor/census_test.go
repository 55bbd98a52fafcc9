//go:build slow

package monitor_test

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"testing"
	"testing/synctest"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/monitor"
)

func TestCensusAllocatesLittleForEachEntity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // in which one request has the time for all vnodes
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 8}}, new(agency).app())
		if err != nil {
			t.Fatal(err)
		}
		defer in.Close(context.WithoutCancel(t.Context()))
		const accounts = 5000
		var events []entity.Event
		for i := range accounts {
			events = append(events, entity.Telling(strconv.Itoa(i), charge{1}))
		}
		sendTo(t, in, events...)

		dashboard := monitor.Handler(in, monitor.Options{States: true})
		var c explain.Census
		allocations := testing.AllocsPerRun(3, func() {
			err = json.Unmarshal(ask(dashboard, http.MethodGet, "/census?kind=Account").Body.Bytes(), &c)
		})
		if err != nil || c.Counts["idle"] != accounts {
			t.Fatalf("got %v, %v, want %d idle accounts", c.Counts, err, accounts)
		}
		t.Logf("%.1f allocations for each entity", allocations/accounts)
		if allocations > 8*accounts {
			t.Error("want at most 8")
		}
	})
}
