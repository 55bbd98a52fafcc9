package main

import (
	"context"
	"database/sql"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/natsjs"
	"github.com/sheaf-go/sheaf/merger/sqlsink"
)

const patience = 3 * time.Second // an hour in a real shop

// sale is an order with its item, a payment with its cents, or both.
type sale struct {
	ID, Item string
	Cents    int
	At       time.Time
}

func decode(m jetstream.Msg) (sale, error) {
	s, err := natsjs.FromJSON[sale](m)
	meta, _ := m.Metadata() // every message of a stream has it
	return sale{s.ID, s.Item, s.Cents, meta.Timestamp}, err
}

func insert(ctx context.Context, tx *sql.Tx, m sheaf.Messages[sale]) error {
	for _, s := range m.All {
		if _, err := tx.ExecContext(ctx, "INSERT INTO sales VALUES ($1, $2, $3)", s.Value.ID, s.Value.Item, s.Value.Cents); err != nil {
			return err
		}
	}
	return nil
}

// join stores each order with its payment, or one part alone if the other does not come in time.
func join(ctx context.Context, config sheaf.Config, js jetstream.JetStream, db *sql.DB) *sheaf.Instance[string, sale, sale] {
	out := sheaf.NewOutput[sale]("sales")
	in, err := sheaf.Open(ctx, config, sheaf.App[string, sale, sale]{
		Name: "shop", KeyOf: func(s sale) string { return s.ID }, Outputs: []sheaf.Outlet{out.To(sqlsink.New(db, insert))},
		TimeOf: func(s sale) time.Time { return s.At }, Lateness: time.Second, FollowSources: true, MinSources: 2,
		Update: func(t *sheaf.Turn, have *sale, s sale) error {
			if !t.Existed() {
				*have = s
				t.WakeAt(s.At.Add(patience))
			} else if t.Delete(); s.At.Sub(have.At).Abs() < patience {
				out.Emit(t, sale{s.ID, have.Item + s.Item, have.Cents + s.Cents, s.At})
			} else { // too late, though the wake-up has not run yet
				out.Emit(t, *have)
				out.Emit(t, s)
			}
			return nil
		},
		Wake: func(t *sheaf.Turn, _ string, have *sale) error { out.Emit(t, *have); t.Delete(); return nil },
	})
	must(err)
	for _, name := range []string{"orders", "payments"} {
		source, err := natsjs.Open(ctx, js, natsjs.Config{Stream: name}, decode)
		must(err)
		_, err = in.Attach(ctx, name, source)
		must(err)
	}
	return in
}
