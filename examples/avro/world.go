package main

import (
	"context"
	"net/http"
	"time"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"
)

// firstSchema is the version that older producers write.
const firstSchema = `{"type": "record", "name": "Payment", "fields": [{"name": "account", "type": "string"}, {"name": "cents", "type": "long"}]}`

// world is a broker with some records, and a schema registry, both in this process.
type world struct {
	brokers  []string
	registry string
	records  int
	stop     func()
}

func startWorld() world {
	broker, registry := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "payments")), srfake.New()
	record := func(schema string, p payment) *kgo.Record {
		id, _, err := registry.RegisterSchema("payments-value", sr.Schema{Schema: schema})
		must(err)
		header, err := new(sr.ConfluentHeader).AppendEncode(nil, id, nil)
		must(err)
		value, err := avro.MustParse(schema).AppendEncode(header, &p)
		must(err)
		return kgo.SliceRecord(value)
	}
	records := []*kgo.Record{
		record(firstSchema, payment{Account: "ann", Cents: 500}),
		kgo.StringRecord("hello"),
		record(paymentSchema, payment{"ann", 250, "EUR"}),
		record(paymentSchema, payment{"bob", 900, "USD"}),
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(broker.ListenAddrs()...), kgo.DefaultProduceTopic("payments"))
	must(err)
	defer client.Close()
	must(client.ProduceSync(context.Background(), records...).FirstErr())

	back := time.Now().Add(2 * time.Second)
	registry.Intercept(func(w http.ResponseWriter, _ *http.Request) (handled bool) {
		if time.Now().After(back) {
			return false
		}
		http.Error(w, "restarting", http.StatusServiceUnavailable)
		return true
	})
	return world{broker.ListenAddrs(), registry.URL(), len(records), func() { broker.Close(); registry.Close() }}
}
