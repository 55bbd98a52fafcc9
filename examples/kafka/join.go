package main

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
)

const patience = 3 * time.Second // an hour in a real shop

// sale is an order with its item, a payment with its cents, or both.
type sale struct {
	ID, Item string
	Cents    int
	At       time.Time
}

func decode(r *kgo.Record) (sale, error) {
	s, err := kafka.FromJSON[sale](r)
	return sale{s.ID, s.Item, s.Cents, r.Timestamp}, err
}

// join writes each order with its payment to the topic "sales", or one part alone if the other does not come in time.
func join(ctx context.Context, config sheaf.Config, client ...kgo.Opt) error {
	topics, err := kafka.Open(ctx, kafka.Config{Client: client, Topics: []string{"orders", "payments"}, Group: "shop"}, decode)
	if err != nil {
		return err
	}
	defer topics.Close()
	id, out := func(s sale) string { return s.ID }, sheaf.NewOutput[sale]("sales")
	sink := kafka.NewSink("shop", "sales", kafka.ToJSON(id), client...)
	defer sink.Close()
	in, err := sheaf.Open(ctx, config, sheaf.App[string, sale, sale]{
		Name: "shop", KeyOf: id, Outputs: []sheaf.Outlet{out.To(sink)},
		TimeOf: func(s sale) time.Time { return s.At }, Lateness: time.Second, FollowSources: true,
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
	if err != nil {
		return err
	}
	return errors.Join(topics.Feed(ctx, in), in.Close(context.WithoutCancel(ctx)))
}
