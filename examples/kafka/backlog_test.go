//go:build unix

package main

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/kafka"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

var lateBroker = flag.Bool("late-broker", false, "start Apache Kafka ten seconds after a program with overdue timers")

const (
	paidOrders = 200 // one more is never paid
	orderLasts = 30 * time.Second
)

type (
	orderKinds struct{ Order *Order }
	Order      struct{ Status string }

	placeOrder struct{}
	endOrder   struct{ Status string }

	orders = entity.Instance[orderKinds]
)

func (placeOrder) Apply(t *entity.Turn, o *Order) error {
	o.Status = "placed"
	entity.SendAfter(t, orderLasts, t.ID(), endOrder{"expired"})
	return nil
}

func (c endOrder) Apply(_ *entity.Turn, o *Order) error {
	if o.Status == "placed" {
		o.Status = c.Status
	}
	return nil
}

// The orders are paid in time while the program is down. At its next start all have expired by the clock, and
// the brokers are down too. The app has no option.
func TestNoPaidOrderExpiresBeforeALateBroker(t *testing.T) {
	if !*lateBroker {
		t.Skip("needs -late-broker")
	}
	a, store := startApache(t, proctest.FreePorts(t, 30)), t.TempDir()
	in := a.openOrders(store)
	a.produceOrders("orders", paidOrders+1)
	a.retry(func(ctx context.Context) error { return wantOrders(ctx, in, "placed", "placed") })
	deadline := time.Now().Add(orderLasts)
	a.retry(func(context.Context) error { return wantCaughtUp(in) })
	a.must(in.Close(t.Context()))

	a.produceOrders("payments", paidOrders)
	if time.Until(deadline) < orderLasts/2 {
		t.Fatal("the machine is too slow to pay in time")
	}
	for i := range a.brokers {
		a.kill(i)
	}
	<-time.After(time.Until(deadline))

	in = a.openOrders(store)
	<-time.After(10 * time.Second)
	a.must(wantOrders(t.Context(), in, "placed", "placed"))
	for i := range a.brokers {
		a.must(a.start(i))
	}
	a.retry(func(ctx context.Context) error { return wantOrders(ctx, in, "paid", "expired") })
	a.must(in.Close(t.Context()))
}

// openOrders opens the app, which reads the topics as soon as the brokers answer.
func (a *apache) openOrders(store string) *orders {
	app := entity.NewApp[orderKinds]("orders", entity.Applies[placeOrder](), entity.Applies[endOrder]())
	in, err := sheaf.Open(a.Context(), sheaf.Config{State: backend.Disk(store)}, app)
	a.must(err)

	config := kafka.Config{Client: []kgo.Opt{a.allBrokers()}, Topics: []string{"orders", "payments"}}
	decode := func(r *kgo.Record) (entity.Event, error) {
		if r.Topic == "orders" {
			return entity.Telling(string(r.Key), placeOrder{}), nil
		}
		return entity.Telling(string(r.Key), endOrder{"paid"}), nil
	}
	go func() {
		for a.Context().Err() == nil {
			if topics, err := kafka.Open(a.Context(), config, decode); err == nil {
				_ = topics.Feed(a.Context(), in) // the orders show whether it has worked
				topics.Close()
				return
			}
			<-time.After(time.Second)
		}
	}()
	return in
}

func (a *apache) allBrokers() kgo.Opt { return kgo.SeedBrokers(strings.Split(seeds(a.port), ",")...) }

func (a *apache) produceOrders(topic string, count int) {
	var records []*kgo.Record
	for id := range count {
		records = append(records, &kgo.Record{Topic: topic, Key: []byte(strconv.Itoa(id)), Value: []byte("{}")})
	}
	a.must(a.admin.ProduceSync(a.Context(), records...).FirstErr())
}

func wantCaughtUp(in *orders) error {
	for _, cut := range in.Cuts() {
		if cut.CaughtUp == 0 && cut.Source != sheaf.SentSource {
			return fmt.Errorf("source %s has not been caught up", cut.Source)
		}
	}
	return nil
}

// wantOrders checks the status of the orders that get a payment, and of the last one.
func wantOrders(ctx context.Context, in *orders, ofPaid, ofLast string) error {
	for id := range paidOrders + 1 {
		want := ofPaid
		if id == paidOrders {
			want = ofLast
		}
		got, err := entity.Get[Order](ctx, in, strconv.Itoa(id))
		if err != nil || got.Status != want {
			return fmt.Errorf("order %d is %q, want %q: %w", id, got.Status, want, err)
		}
	}
	return nil
}
