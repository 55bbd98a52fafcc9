//go:build slow

package observing_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestEachAppHasItsOwnDependencies(t *testing.T) {
	cheap := sheaftest.NewEntity[Order](t, newShop(entity.Provide(Prices{"tea": 1})), "17")
	dear := sheaftest.NewEntity[Order](t, newShop(entity.Provide(Prices{"tea": 2})), "17")
	must(cheap.Run(place{"tea"}.Apply))
	must(dear.Run(place{"tea"}.Apply))
	if cheap.State.Cents != 1 || dear.State.Cents != 2 {
		t.Errorf("got %d and %d cents, want 1 and 2", cheap.State.Cents, dear.State.Cents)
	}
}

func TestMissingDependencyIsNamed(t *testing.T) {
	in := must(sheaf.Open(t.Context(), sheaf.Config{}, newShop()))
	defer func() { must(0, in.Close(t.Context())) }()
	err := entity.Tell(t.Context(), in, "17", place{"tea"})
	if want := "entity.Provide[observing_test.Prices]"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want the advice %s", err, want)
	}
}

func TestWrongSettingsAreRefusedByOpen(t *testing.T) {
	for want, parts := range map[string][]entity.Part{
		"provided twice": {entity.Provide(1), entity.Provide(2)},
		"of 0 lines":     {entity.History(0, time.Hour)},
		"of 1001 lines":  {entity.History(1001, time.Hour)},
		"kept for 7ns":   {entity.History(50, 7)},
		"listed twice":   {entity.History(1, time.Hour), entity.History(1, time.Hour)},
		"traces is nil":  {entity.Traces(nil)},
	} {
		_, err := sheaf.Open(t.Context(), sheaf.Config{}, newShop(parts...))
		if !errors.As(err, new(*sheaf.AppError)) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an AppError with %q", err, want)
		}
	}
}

func TestTurnLogsWithItsKeyCommandAndTrace(t *testing.T) {
	core, logs := observer.New(zap.InfoLevel)
	r := newRecorder()
	in := open(t, sheaf.Config{Log: zap.New(core)}, r.part())
	ctx, traceID := r.request(t)
	must(0, entity.Tell(ctx, in, "17", place{"gold"}))
	awaitEnd(t, in, "17")
	must(0, in.Settle(ctx))

	got := logs.FilterMessage("placed").All()[0].ContextMap()
	delete(got, "span_id")
	if want := "map[cents:9000 command:place entity:Order/17 trace_id:" + traceID + "]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}
