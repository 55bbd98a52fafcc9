// Command restate serves the jobs as virtual objects. The callers talk to the ingress of Restate's
// server, which calls this program.
package main

import (
	"context"
	"log"
	"log/slog"
	"os"

	restate "github.com/restatedev/sdk-go"
	"github.com/restatedev/sdk-go/server"

	"github.com/sheaf-go/sheaf/bench/peers/durable/job"
)

func count(ctx restate.ObjectContext, a job.Add) (int64, error) {
	n, err := restate.Get[int64](ctx, "n")
	if err != nil {
		return 0, err
	}
	restate.Set(ctx, "n", n+a.N)
	return n + a.N, nil
}

type orders struct{ client job.Client }

func (o orders) place(ctx restate.ObjectContext, p job.Place) (job.Paid, error) {
	serial, err := restate.Object[int64](ctx, "Stock", p.Item, "reserve").Request(job.Add{N: 1})
	if err != nil {
		return job.Paid{}, err
	}
	id := restate.Key(ctx)
	receipt, err := restate.Run(ctx, func(ctx restate.RunContext) (int64, error) { return o.client.Charge(ctx, id) })
	if err != nil {
		return job.Paid{}, err
	}
	paid := job.Paid{Serial: serial, Receipt: receipt}
	restate.Set(ctx, "paid", paid)
	return paid, nil
}

func main() {
	quiet := slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})
	place := orders{job.NewClient()}.place
	log.Fatal(server.NewRestate().WithLogger(quiet, true).
		Bind(restate.NewObject("Counter").Handler("add", restate.NewObjectHandler(count))).
		Bind(restate.NewObject("Stock").Handler("reserve", restate.NewObjectHandler(count))).
		Bind(restate.NewObject("Order").Handler("place", restate.NewObjectHandler(place))).
		Start(context.Background(), os.Getenv("LISTEN")))
}
