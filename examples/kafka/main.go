// Command kafka joins orders and payments from two Kafka topics, with a time-out, and writes the result to a third. The program is join.go.
// This file stands in for the world around it: a broker in the process, a producer and a consumer.
//
//	go run ./kafka
package main

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf"
)

func main() {
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(4, "orders", "payments", "sales"))
	must(err)
	defer broker.Close()
	seeds := kgo.SeedBrokers(broker.ListenAddrs()...)
	client, err := kgo.NewClient(seeds, kgo.ConsumeTopics("sales"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	must(err)
	defer client.Close()
	ctx, stop := context.WithCancel(context.Background())
	must(client.ProduceSync(ctx,
		&kgo.Record{Topic: "orders", Value: []byte(`{"id": "1", "item": "tea"}`)},
		&kgo.Record{Topic: "payments", Value: []byte(`{"id": "2", "cents": 900}`)},
		&kgo.Record{Topic: "orders", Value: []byte(`{"id": "2", "item": "cup"}`)},
		&kgo.Record{Topic: "payments", Value: []byte(`{"id": "4", "cents": 100}`)},
	).FirstErr())
	go func() {
		defer stop()
		for left := 3; left > 0; {
			for _, r := range client.PollFetches(ctx).Records() {
				s, err := decode(r)
				must(err)
				fmt.Printf("sale %s: item %q, %d cents\n", s.ID, s.Item, s.Cents)
				left--
			}
		}
	}()
	if err := join(ctx, sheaf.Config{}, seeds); !errors.Is(err, context.Canceled) {
		must(err)
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
