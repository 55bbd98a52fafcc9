package kafka_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/connect/kafka"
)

// bed is a Kafka cluster with a topic of two partitions.
type bed struct {
	*testing.T
	opts  []kgo.Opt
	admin *kgo.Client
	topic string
	nodes []kmsg.MetadataResponseBroker
	fake  *kfake.Cluster // nil with real brokers
	start func()         // starts fake again
}

// onKafka runs a test on the brokers in SHEAF_KAFKA_BROKERS, or else on kfake.
func onKafka(t *testing.T, test func(*bed), opts ...kfake.Opt) {
	if brokers := os.Getenv("SHEAF_KAFKA_BROKERS"); brokers != "" {
		onBrokers(t, strings.Split(brokers, ","), test)
	} else {
		onFake(t, test, opts...)
	}
}

func onBrokers(t *testing.T, brokers []string, test func(*bed)) {
	b := &bed{T: t, opts: []kgo.Opt{kgo.SeedBrokers(brokers...)}}
	b.prepare()
	defer b.deleteTopic()
	test(b)
}

// onFake runs a test in virtual time, on two brokers of kfake.
func onFake(t *testing.T, test func(*bed), opts ...kfake.Opt) {
	synctest.Test(t, func(t *testing.T) {
		var network kfake.VirtualNetwork
		dial := func(ctx context.Context, kind, address string) (net.Conn, error) {
			conn, err := network.DialContext(ctx, kind, address)
			if err != nil && ctx.Err() == nil { // the client retries only the error of a real network
				err = &net.OpError{Op: "dial", Net: kind, Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
			}
			return conn, err
		}
		b := &bed{T: t, opts: []kgo.Opt{kgo.SeedBrokers("127.0.0.1:1"), kgo.Dialer(dial)}}
		b.start = func() {
			b.fake = kfake.MustCluster(slices.Concat([]kfake.Opt{kfake.Ports(1, 2), kfake.ListenFn(network.Listen)}, opts)...)
		}
		b.start()
		t.Cleanup(func() {
			b.fake.Close()
			<-time.After(time.Minute) // for the last timers of the clients
		})
		b.prepare()
		test(b)
	})
}

func (b *bed) prepare() {
	b.admin, b.topic = b.client(), "sheaf-test-"+rand.Text()
	b.createTopic()
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(b.Context(), b.admin)
	b.must(err)
	b.nodes = resp.Brokers
}

func (b *bed) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b *bed) await(what string, is func() bool) {
	b.Helper()
	for end := time.Now().Add(time.Minute); !is(); <-time.After(200 * time.Millisecond) {
		if time.Now().After(end) {
			b.Fatal("waited in vain for ", what)
		}
	}
}

func (b *bed) client(opts ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(slices.Concat(b.opts, opts, []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner())})...)
	b.must(err)
	b.Cleanup(c.Close)
	return c
}

func (b *bed) createTopic() {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Topics = []kmsg.CreateTopicsRequestTopic{{Topic: b.topic, NumPartitions: 2, ReplicationFactor: -1}}
	resp, err := req.RequestWith(b.Context(), b.admin)
	b.must(err)
	b.must(kerr.ErrorForCode(resp.Topics[0].ErrorCode))
	<-time.After(time.Second) // until its leaders have opened their logs
	b.await("all brokers to know the topic", b.allKnowTopic)
}

// allKnowTopic asks each broker: the controller confirms a new topic before they have heard of it.
func (b *bed) allKnowTopic() bool {
	cluster, err := kmsg.NewPtrMetadataRequest().RequestWith(b.Context(), b.admin)
	b.must(err)
	for _, broker := range cluster.Brokers {
		req := kmsg.NewPtrMetadataRequest()
		req.Topics = []kmsg.MetadataRequestTopic{{Topic: &b.topic}}
		resp, err := req.RequestWith(b.Context(), b.admin.Broker(int(broker.NodeID)))
		if err != nil || resp.Topics[0].ErrorCode != 0 {
			return false
		}
	}
	return true
}

func (b *bed) deleteTopic() {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TopicNames, req.Topics = []string{b.topic}, []kmsg.DeleteTopicsRequestTopic{{Topic: &b.topic}}
	resp, err := req.RequestWith(b.Context(), b.admin)
	b.must(err)
	b.must(kerr.ErrorForCode(resp.Topics[0].ErrorCode))
}

func (b *bed) deleteBefore(offset int64) {
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: b.topic, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: offset}}}}
	resp, err := req.RequestWith(b.Context(), b.admin)
	b.must(err)
	b.must(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}

func (b *bed) produce(partition int32, values ...string) { b.produceBy(b.client(), partition, values) }

func (b *bed) produceBy(c *kgo.Client, partition int32, values []string) {
	for _, v := range values {
		b.must(c.ProduceSync(b.Context(), &kgo.Record{Topic: b.topic, Partition: partition, Value: []byte(v)}).FirstErr())
	}
}

// begin writes to partition 0 in a transaction.
func (b *bed) begin(values ...string) (end func(kgo.TransactionEndTry)) {
	c := b.client(kgo.TransactionalID(rand.Text()))
	b.must(c.BeginTransaction())
	b.produceBy(c, 0, values)
	return func(how kgo.TransactionEndTry) { b.must(c.EndTransaction(b.Context(), how)) }
}

func (b *bed) open(c kafka.Config) *kafka.Topics[int] {
	c.Client, c.Topics = append(c.Client, b.opts...), []string{b.topic}
	topics, err := kafka.Open(b.Context(), c, func(r *kgo.Record) (int, error) {
		if string(r.Value) == "panic" {
			panic("poison")
		}
		return kafka.FromJSON[int](r)
	})
	b.must(err)
	b.Cleanup(topics.Close)
	return topics
}

func (b *bed) source(c kafka.Config) sheaf.Source[int] { return b.open(c).Sources()[b.topic+"/0"] }

// adder is an app that adds up the topic.
type adder struct {
	*bed
	in   *sheaf.Instance[int, int, int]
	fed  chan error
	dead chan sheaf.Rejected[int]
}

func (b *bed) unfed(dir string) *adder { return b.unfedWith(dir, sheaf.Config{}) }

func (b *bed) unfedWith(dir string, c sheaf.Config) *adder {
	a := &adder{bed: b, fed: make(chan error, 1), dead: make(chan sheaf.Rejected[int], 10)}
	if dir != "" {
		c.State = backend.Local(dir)
	}
	var err error
	a.in, err = sheaf.Open(b.Context(), c, sheaf.App[int, int, int]{
		Name:       "adder",
		KeyOf:      func(int) int { return 0 },
		Update:     func(_ *sheaf.Turn, sum *int, n int) error { *sum += n; return nil },
		DeadLetter: func(r sheaf.Rejected[int]) { a.dead <- r },
	})
	b.must(err)
	b.Cleanup(func() { _ = a.in.Close(context.Background()) })
	return a
}

func (b *bed) run(dir string, c kafka.Config) *adder {
	topics, a := b.open(c), b.unfed(dir)
	go func() { a.fed <- topics.Feed(b.Context(), a.in) }()
	return a
}

func (a *adder) stop() { a.must(errors.Join(a.in.Close(a.Context()), <-a.fed)) }

func (a *adder) awaitSum(want int) {
	a.Helper()
	a.await(fmt.Sprint("the sum ", want), func() bool {
		sum, _, _, _ := a.in.GetSealed(a.Context(), 0)
		return sum == want
	})
}

func (a *adder) awaitProblem(text string) (err error) {
	a.Helper()
	a.await("the problem "+text, func() bool {
		for _, p := range a.in.Status().Problems {
			if strings.Contains(p.Err.Error(), text) {
				err = p.Err
			}
		}
		return err != nil
	})
	return err
}

// awaitProblemSoon wants a problem within ten seconds.
func (a *adder) awaitProblemSoon(text string) {
	a.Helper()
	began := time.Now()
	if err := a.awaitProblem(text); time.Since(began) > 10*time.Second {
		a.Errorf("it took %v to show the problem %v", time.Since(began), err)
	}
}

func (a *adder) awaitHealth() {
	a.Helper()
	a.await("the end of the problems", func() bool { return len(a.in.Status().Problems) == 0 })
}

// intercept lets a function answer in the place of kfake, until end is called. If it returns nil, kfake answers.
func intercept[R kmsg.Request](b *bed, answer func(R) kmsg.Response) (end func()) {
	var ended atomic.Bool
	fake := b.fake
	fake.Control(func(req kmsg.Request) (kmsg.Response, error, bool) {
		fake.KeepControl()
		if req, is := req.(R); is && !ended.Load() {
			resp := answer(req)
			return resp, nil, resp != nil
		}
		return nil, nil, false
	})
	return func() { ended.Store(true) }
}

// freeze makes a broker take connections and requests, and answer none.
func (b *bed) freeze(node int32) {
	b.fake.Control(func(kmsg.Request) (kmsg.Response, error, bool) {
		b.fake.KeepControl()
		return nil, nil, b.fake.CurrentNode() == node
	})
}

// lead makes a broker the leader of both partitions.
func (b *bed) lead(node int32) {
	b.must(errors.Join(b.fake.MoveTopicPartition(b.topic, 0, node), b.fake.MoveTopicPartition(b.topic, 1, node)))
}

// describe answers a request for metadata as a broker that knows only partition 0.
func (b *bed) describe(req *kmsg.MetadataRequest, id [16]byte, leader, epoch int32) kmsg.Response {
	return &kmsg.MetadataResponse{
		Version: req.Version, Brokers: b.nodes,
		Topics: []kmsg.MetadataResponseTopic{{
			Topic: &b.topic, TopicID: id, Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: leader, LeaderEpoch: epoch}},
		}},
	}
}

// withoutRecords answers a fetch with only the end of each partition.
func withoutRecords(req *kmsg.FetchRequest, end int64) *kmsg.FetchResponse {
	resp := &kmsg.FetchResponse{Version: req.Version}
	for _, t := range req.Topics {
		said := kmsg.FetchResponseTopic{Topic: t.Topic, TopicID: t.TopicID}
		for _, p := range t.Partitions {
			part := kmsg.FetchResponseTopicPartition{Partition: p.Partition, HighWatermark: end, LastStableOffset: end}
			if p.FetchOffset > end {
				part.ErrorCode = kerr.OffsetOutOfRange.Code
			}
			said.Partitions = append(said.Partitions, part)
		}
		resp.Topics = append(resp.Topics, said)
	}
	return resp
}

func (b *bed) addPartitions(count int32) {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: b.topic, Count: count}}
	_, err := req.RequestWith(b.Context(), b.admin)
	b.must(err)
}

func (b *bed) groupOffset(group string) int64 {
	req := kmsg.OffsetFetchRequest{Group: group, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: b.topic, Partitions: []int32{0}}}}
	resp, err := req.RequestWith(b.Context(), b.admin)
	if err != nil || len(resp.Topics) != 1 {
		return -1
	}
	return resp.Topics[0].Partitions[0].Offset
}
