// Command fraud scores payments with tables that another app keeps, and that change while it runs. The check is in fraud.go; this file tries it out.
//
//	go run ./fraud
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/view"
)

type row struct {
	Key   string
	Value int64
}

func tables() sheaf.App[string, row, int64] {
	return sheaf.App[string, row, int64]{
		Name: "tables", KeyOf: func(r row) string { return r.Key },
		Update: func(_ *sheaf.Turn, value *int64, r row) error { *value = r.Value; return nil },
	}
}

func main() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "tables")
	must(err)
	keeper, err := sheaf.Open(ctx, sheaf.Config{State: backend.Disk(dir)}, tables())
	must(err)
	analyst, err := keeper.Producer(ctx, "analyst")
	must(err)
	table, err := view.Open(ctx, backend.Disk(dir), view.Config[string, int64]{}) // any process could do that
	must(err)

	check, err := sheaf.Open(ctx, sheaf.Config{}, fraud(table, sheaf.SinkFunc[score](func(_ context.Context, m sheaf.Messages[score]) error {
		for _, s := range m.All {
			fmt.Printf("payment %d: %d cents today, alarm %v\n", s.Value.Count, s.Value.Day, s.Value.Alarm)
		}
		return nil
	})))
	must(err)
	till, err := check.Resumable(ctx, "till")
	must(err)
	for i, changes := range [][]row{{{"merchant/kiosk", 2}, {"rate/USD", 90}, {"limit", 5}}, {}, {}, {{"limit", 50}, {"rate/USD", 100}}} {
		_, err = analyst.SendBatch(ctx, changes)
		must(errors.Join(err, analyst.Flush(ctx), table.Sync(ctx)))
		must(till.Send(ctx, uint64(i)+1, payment{"ann", "kiosk", "USD", 1000, time.Date(2026, 1, 1, 9, i, 0, 0, time.UTC)}))
		must(check.Flush(ctx))
	}
	must(till.Finish(ctx))
	must(errors.Join(check.Close(ctx), table.Close(), keeper.Close(ctx), os.RemoveAll(dir)))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
