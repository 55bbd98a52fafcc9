// Command avro adds up payments that come from Kafka as Avro, in two versions of their schema. The schema registry is down for the first
// two seconds, and no payment is lost by that. A record that is no Avro becomes a dead letter. The file world.go stands in for the broker,
// the registry and the producers.
//
//	go run ./avro
package main

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/twmb/avro"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
)

const paymentSchema = `{"type": "record", "name": "Payment", "fields": [
	{"name": "account", "type": "string"}, {"name": "cents", "type": "long"}, {"name": "currency", "type": "string", "default": "EUR"}]}`

type payment struct {
	Account  string `avro:"account"`
	Cents    int64  `avro:"cents"`
	Currency string `avro:"currency"`
}

func main() {
	w := startWorld()
	defer w.stop()
	ctx, stop := context.WithCancel(context.Background())
	lines := make(chan string)
	go func() {
		defer stop()
		for range w.records {
			fmt.Println(<-lines)
		}
	}()
	if err := addUp(ctx, w.brokers, w.registry, lines); !errors.Is(err, context.Canceled) {
		must(err)
	}
}

// addUp sends a line for each record, once its outcome is sealed.
func addUp(ctx context.Context, brokers []string, registryURL string, lines chan<- string) error {
	registry, err := sr.NewClient(sr.URLs(registryURL))
	if err != nil {
		return err
	}
	payments := newDecoder[payment](registry, avro.MustParse(paymentSchema))
	topics, err := kafka.Open(ctx, kafka.Config{Client: []kgo.Opt{kgo.SeedBrokers(brokers...)}, Topics: []string{"payments"}}, payments.decode)
	if err != nil {
		return err
	}
	defer topics.Close()
	sums, dead := sheaf.NewOutput[payment]("sums"), sheaf.NewOutput[sheaf.DeadLetter[payment]]("dead")
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, payment, int64]{
		Name:  "sums",
		KeyOf: func(p payment) string { return p.Account + " " + p.Currency },
		Update: func(t *sheaf.Turn, sum *int64, p payment) error {
			*sum += p.Cents
			sums.Emit(t, payment{p.Account, *sum, p.Currency})
			return nil
		},
		RejectTo: dead,
		Outputs: []sheaf.Outlet{
			sums.To(printing(lines, func(p payment) string { return fmt.Sprintf("%s has %d %s", p.Account, p.Cents, p.Currency) })),
			dead.To(printing(lines, func(d sheaf.DeadLetter[payment]) string {
				return fmt.Sprintf("dead: %s at %d is %q", d.Source, d.Position, d.Data)
			})),
		},
	})
	if err != nil {
		return err
	}
	return errors.Join(topics.Feed(ctx, in), in.Close(context.WithoutCancel(ctx)))
}

func printing[M any](lines chan<- string, text func(M) string) sheaf.SinkFunc[M] {
	return func(_ context.Context, m sheaf.Messages[M]) error {
		for _, message := range m.All {
			lines <- text(message.Value)
		}
		return nil
	}
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
