// Command protocluster runs three members that find each other in a protoactor-go cluster, and whose events, states and answers are protobuf
// messages. A real program has one member in each process, its own messages, and a provider such as that for Kubernetes.
//
//	go run ./protocluster
package main

import (
	"context"
	"fmt"
	"log"
	"log/slog"
	"os"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	"github.com/asynkron/protoactor-go/cluster/clusterproviders/test"
	"github.com/asynkron/protoactor-go/cluster/identitylookup/disthash"
	"github.com/asynkron/protoactor-go/remote"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/protocluster"
)

type (
	visit = wrapperspb.StringValue
	count = wrapperspb.Int64Value
)

func open(ctx context.Context, provider cluster.ClusterProvider, url, id string) *sheaf.Instance[string, *visit, count] {
	app := sheaf.App[string, *visit, count]{
		Name:   "visits",
		KeyOf:  (*visit).GetValue,
		Update: func(t *sheaf.Turn, n *count, _ *visit) error { n.Value++; sheaf.Answer(t, n); return nil },
	}
	system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
	actors := cluster.New(system, cluster.Configure("shop", provider, disthash.New(), remote.Configure("127.0.0.1", 0)))

	config := sheaf.Config{State: backend.ObjectStore(url, id), Membership: protocluster.New(actors, app.Name)}
	config.State.Discovery, config.State.Cluster.Listen = backend.DiscoveryDynamic, "127.0.0.1:0"
	actors.StartMember()
	in, err := sheaf.Open(ctx, config, app)
	must(err)
	return in
}

func main() {
	ctx, registry := context.Background(), test.NewInMemAgent()
	dir, err := os.MkdirTemp("", "sheaf-protocluster")
	must(err)
	var members []*sheaf.Instance[string, *visit, count]
	for _, id := range []string{"a", "b", "c"} {
		members = append(members, open(ctx, test.NewTestProvider(registry), "file://"+dir, id))
	}
	for _, in := range members {
		p, err := in.Producer(ctx, "web")
		must(err)
		n, err := sheaf.Ask[*count](ctx, p, &visit{Value: "home"})
		must(err)
		fmt.Printf("visit %d, members: %d\n", n.GetValue(), len(in.Status().Members))
		must(in.Close(ctx))
	}
	must(os.RemoveAll(dir))
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
