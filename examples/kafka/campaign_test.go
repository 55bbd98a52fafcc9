package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	_ "github.com/sheaf-go/sheaf/remote/gossip"
)

var duration = flag.Duration("campaign", 0, "kill the join every 5 s for so long")

func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[1] == "join" {
		state, err := backend.Load(os.Args[2])
		must(err)
		must(join(context.Background(), sheaf.Config{State: state}, kgo.SeedBrokers(os.Args[3])))
		return
	}
	os.Exit(m.Run())
}

// The join is killed every 5 s, the broker restarts, transactions abort, and in the end the topics fall silent. The output must be that of a
// plain loop over the committed input: each message once, no false time-out, and none missing.
func TestJoinSurvivesKills(t *testing.T) {
	if *duration == 0 {
		t.Skip("needs -campaign")
	}
	t.Run("one process", func(t *testing.T) {
		t.Parallel()
		joinSurvivesKills(t, freePort(0), backend.Local(filepath.Join(t.TempDir(), "state")))
	})
	t.Run("three members", func(t *testing.T) {
		t.Parallel()
		dir, gossip := t.TempDir(), []string{address(freePort(1)), address(freePort(2)), address(freePort(3))}
		var all []backend.Config
		for i := range gossip {
			c := backend.ObjectStore("file://"+dir, fmt.Sprint("n", i))
			c.Discovery, c.SeedPeers = backend.DiscoveryDynamic, gossip
			c.Cluster.Listen, c.Cluster.Gossip.Listen = address(0), gossip[i]
			all = append(all, c)
		}
		joinSurvivesKills(t, freePort(4), all...)
	})
}

func address(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// freePort returns a port of one of several ranges below those of outgoing connections, so it is still free after a restart.
func freePort(of int) int {
	for {
		port := 12_000 + of*1000 + rand.IntN(1000)
		if l, err := net.Listen("tcp", address(port)); err == nil && l.Close() == nil {
			return port
		}
	}
}

type campaign struct {
	*testing.T
	port   int
	dir    string
	broker *kfake.Cluster
}

func joinSurvivesKills(t *testing.T, port int, configs ...backend.Config) {
	c := &campaign{T: t, port: port, dir: t.TempDir()}
	c.startBroker()
	t.Cleanup(func() { c.broker.Close() })
	for _, topic := range []string{"orders", "payments", "sales"} {
		c.must(c.broker.CreateTopic(topic, 32, nil))
	}
	var kill []func()
	for _, config := range configs {
		kill = append(kill, c.start(config))
	}
	var producing sync.WaitGroup
	defer producing.Wait()
	end, kills := time.Now().Add(*duration), 0
	producing.Go(func() { c.produce(end.Add(-5 * time.Second)) })
	for tick := time.Tick(5 * time.Second); time.Now().Before(end); kills++ {
		if kills%12 == 4 {
			<-time.After(rand.N(2 * time.Second))
			c.broker.Close()
			<-time.After(patience + 2*time.Second)
			c.startBroker()
		}
		<-tick
		i := rand.IntN(len(configs))
		kill[i]()
		kill[i] = c.start(configs[i])
	}
	early := len(c.read("sales"))
	producing.Wait()
	want, timeOuts := c.plainLoop()
	for limit := time.Now().Add(2 * time.Minute); len(c.read("sales")) < len(want) && time.Now().Before(limit); {
		<-time.After(time.Second)
	}
	<-time.After(2 * patience) // for messages that must not come
	c.check(want)
	if early == 0 || timeOuts == 0 || timeOuts == len(want) {
		t.Error("want messages between the kills, with joins and time-outs")
	}
	t.Logf("%d kills: %d messages, %d of them time-outs; %d were there after the last kill", kills, len(want), timeOuts, early)
}

func (c *campaign) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *campaign) startBroker() {
	broker, err := kfake.NewCluster(kfake.Ports(c.port), kfake.DataDir(filepath.Join(c.dir, "broker")))
	c.must(err)
	c.broker = broker
}

func (c *campaign) start(config backend.Config) (kill func()) {
	text, err := config.Encode()
	c.must(err)
	file := filepath.Join(c.dir, config.InstanceID+".toml")
	c.must(os.WriteFile(file, text, 0o600))
	cmd := exec.Command(os.Args[0], "join", file, address(c.port))
	cmd.Stderr = os.Stderr
	c.must(cmd.Start())
	kill = sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	c.Cleanup(kill)
	return kill
}

// produce writes ten orders in each round. Their payments come up to eight rounds later, so some are too late. Every fifth transaction
// aborts, which leaves parts of both kinds alone.
func (c *campaign) produce(end time.Time) {
	due := map[int][]*kgo.Record{}
	add := func(round int, topic string, s sale) {
		value, _ := json.Marshal(s)
		due[round] = append(due[round], &kgo.Record{Topic: topic, Key: value, Value: value})
	}
	for round := 0; time.Now().Before(end); round++ {
		for i := range 10 {
			id := fmt.Sprint(round, "-", i)
			add(round, "orders", sale{ID: id, Item: "tea"})
			add(round+rand.IntN(9), "payments", sale{ID: id, Cents: 1 + i})
		}
		if err := c.transact(due[round], round%5 != 3); err != nil { // the plain loop finds out what counts
			c.Logf("round %d: %v", round, err)
			<-time.After(time.Second)
		}
		delete(due, round)
	}
}

func (c *campaign) transact(records []*kgo.Record, commit kgo.TransactionEndTry) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(address(c.port)), kgo.TransactionalID("world"))
	if err != nil {
		return err
	}
	defer client.Close()
	if err := client.BeginTransaction(); err != nil {
		return err
	}
	began := time.Now()
	if err := client.ProduceSync(c.Context(), records...).FirstErr(); err != nil {
		return err
	}
	if time.Since(began) > 900*time.Millisecond { // the app's Lateness covers a second on the way to the log
		commit = kgo.TryAbort
	}
	<-time.After(500 * time.Millisecond)
	return client.EndTransaction(c.Context(), commit)
}

// read returns the committed records of a topic, by the client's own consumer.
func (c *campaign) read(topic string) (all []sale) {
	ends := map[int32]int64{}
	for _, p := range c.broker.PartitionInfos(topic) {
		ends[p.Partition] = p.LastStableOffset
	}
	maps.DeleteFunc(ends, func(_ int32, end int64) bool { return end == 0 })
	client, err := kgo.NewClient(kgo.SeedBrokers(address(c.port)), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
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
				all = append(all, s)
			}
		}
	}
	return all
}

func (c *campaign) plainLoop() (want []sale, timeOuts int) {
	byID := map[string][]sale{}
	for _, s := range append(c.read("orders"), c.read("payments")...) {
		byID[s.ID] = append(byID[s.ID], s)
	}
	for id, parts := range byID {
		if len(parts) == 2 && parts[0].At.Sub(parts[1].At).Abs() < patience {
			want = append(want, sale{ID: id, Item: parts[0].Item, Cents: parts[1].Cents})
		} else {
			want, timeOuts = append(want, parts...), timeOuts+len(parts)
		}
	}
	return want, timeOuts
}

func (c *campaign) check(want []sale) {
	surplus := map[string]int{}
	for sign, sales := range map[int][]sale{1: c.read("sales"), -1: want} {
		for _, s := range sales {
			surplus[fmt.Sprintf("%s,%s,%d", s.ID, s.Item, s.Cents)] += sign
		}
	}
	if maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 }); len(surplus) > 0 {
		c.Errorf("%d messages came too often (+) or not at all (-): %.2000s", len(surplus), fmt.Sprint(surplus))
	}
}
