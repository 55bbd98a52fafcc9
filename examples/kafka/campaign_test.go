package main

import (
	"context"
	"encoding/json"
	"flag"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/examples/internal/campaign"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

var duration = flag.Duration("campaign", 0, "kill the join every 5 s for so long")

func TestMain(m *testing.M) {
	campaign.Main(m, func(c sheaf.Config, args []string) error {
		client := []kgo.Opt{kgo.SeedBrokers(strings.Split(args[0], ",")...)}
		if len(args) > 1 {
			client = append(client, kgo.SASL(plain.Auth{User: args[1], Pass: args[2]}.AsMechanism()))
		}
		return join(context.Background(), c, client...)
	})
}

// The topics have 32 partitions, and every fifth transaction aborts.
func TestJoinSurvivesKills(t *testing.T) {
	campaign.Run(t, *duration, func(t *testing.T, port int) campaign.World {
		c := &cluster{T: t, port: port, dir: t.TempDir()}
		c.startBroker()
		stop := func() { c.broker.Close() }
		t.Cleanup(stop)
		for _, topic := range []string{"orders", "payments", "sales"} {
			c.must(c.broker.CreateTopic(topic, 32, nil))
		}
		return campaign.World{
			Args: []string{proctest.Address(port)}, Patience: patience, Start: c.startBroker, Stop: stop,
			Produce: producer(t, proctest.Address(port)), Read: c.read,
		}
	})
}

type cluster struct {
	*testing.T
	port   int
	dir    string
	broker *kfake.Cluster
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) startBroker() {
	broker, err := kfake.NewCluster(kfake.Ports(c.port), kfake.DataDir(filepath.Join(c.dir, "broker")))
	c.must(err)
	c.broker = broker
}

// producer returns the function Produce of a world.
func producer(t *testing.T, seeds ...string) func(map[string][]campaign.Sale, bool) error {
	return func(parts map[string][]campaign.Sale, commit bool) error {
		var records []*kgo.Record
		for topic, sales := range parts {
			for _, s := range sales {
				value, _ := json.Marshal(s)
				records = append(records, &kgo.Record{Topic: topic, Key: value, Value: value})
			}
		}
		return transact(t.Context(), seeds, records, kgo.TransactionEndTry(commit))
	}
}

func transact(ctx context.Context, seeds []string, records []*kgo.Record, commit kgo.TransactionEndTry) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.TransactionalID("world"))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	began := time.Now()
	if err := client.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return err
	}
	if time.Since(began) > 900*time.Millisecond { // the app's Lateness covers a second on the way to the log
		commit = kgo.TryAbort
	}
	<-time.After(500 * time.Millisecond)
	return client.EndTransaction(ctx, commit)
}

// read returns the committed records of a topic, by the client's own consumer.
func (c *cluster) read(topic string) (all []campaign.Sale) {
	ends := map[int32]int64{}
	for _, p := range c.broker.PartitionInfos(topic) {
		ends[p.Partition] = p.LastStableOffset
	}
	maps.DeleteFunc(ends, func(_ int32, end int64) bool { return end == 0 })
	client, err := kgo.NewClient(kgo.SeedBrokers(proctest.Address(c.port)), kgo.ConsumeTopics(topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	c.must(err)
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
	defer cancel()
	for len(ends) > 0 {
		fetches := client.PollFetches(ctx)
		c.must(fetches.Err())
		for _, r := range fetches.Records() {
			if r.Offset+1 >= ends[r.Partition] {
				delete(ends, r.Partition)
			}
			if !r.Attrs.IsControl() {
				s, err := decode(r)
				c.must(err)
				all = append(all, campaign.Sale(s))
			}
		}
	}
	return all
}
