package kafka_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedPositionsContinue opens the store and the broker's files that each release left at a crash. The store names
// each partition and its log, and the broker has the sink's position.
func TestReleasedPositionsContinue(t *testing.T) {
	t.Parallel()
	releasetest.Script{
		Name: "topics", Virtual: true,
		Write: func(t *testing.T, dir string) {
			b := startReleasedBroker(t, dir)
			releasetest.Must(t, b.cluster.CreateTopic("in", 2, nil))
			releasetest.Must(t, b.cluster.CreateTopic("out", 1, nil))
			b.connector().Write(t, dir)
		},
		Continue: func(t *testing.T, dir, release string) {
			b := startReleasedBroker(t, dir)
			if release == "v0.2.0" {
				b.wantPositionInGroup()
			}
			b.connector().Continue(t, dir)
			<-time.After(10 * time.Second) // the group gets the last offsets
			for partition := range int32(2) {
				if got, want := b.committed("lag", "in", partition).Offset, int64(releasetest.Appended+4)/2; got != want {
					t.Errorf("offset of partition %d in Config.Group: got %d, want %d", partition, got, want)
				}
			}
		},
	}.Run(t)
}

// releasedBroker is kfake with its files in a folder. The topic "in" has the even numbers in partition 0 and the odd
// numbers in partition 1. The sink writes to the topic "out".
type releasedBroker struct {
	t       *testing.T
	cluster *kfake.Cluster
	opts    []kgo.Opt
	client  *kgo.Client
}

func startReleasedBroker(t *testing.T, dir string) *releasedBroker {
	var network kfake.VirtualNetwork
	cluster, err := kfake.NewCluster(kfake.Ports(1), kfake.ListenFn(network.Listen), kfake.DataDir(filepath.Join(dir, "broker")))
	releasetest.Must(t, err)
	t.Cleanup(func() {
		cluster.Close()
		<-time.After(time.Minute) // for the last timers of the clients
	})
	b := &releasedBroker{t: t, cluster: cluster, opts: []kgo.Opt{kgo.SeedBrokers("127.0.0.1:1"), kgo.Dialer(network.DialContext)}}
	b.client = b.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	return b
}

func (b *releasedBroker) connect(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(opts, b.opts...)...)
	releasetest.Must(b.t, err)
	b.t.Cleanup(client.Close)
	return client
}

func (b *releasedBroker) connector() releasetest.Connector {
	t := b.t
	consumer := b.connect(kgo.ConsumeTopics("out"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	var taken []int
	return releasetest.Connector{
		Append: func(n int) {
			record := &kgo.Record{Topic: "in", Partition: int32(n % 2), Value: fmt.Append(nil, n)}
			releasetest.Must(t, b.client.ProduceSync(t.Context(), record).FirstErr())
		},
		Attach: func(in *releasetest.Instance) {
			topics, err := kafka.Open(t.Context(), kafka.Config{Client: b.opts, Topics: []string{"in"}, Group: "lag"}, kafka.FromJSON[int])
			releasetest.Must(t, err)
			var feeding sync.WaitGroup
			feeding.Go(func() { t.Log("Feed returned:", topics.Feed(t.Context(), in)) })
			t.Cleanup(func() {
				feeding.Wait()
				topics.Close()
			})
		},
		Sink: func() sheaf.Sink[int] {
			sink := kafka.NewSink("lists", "out", kafka.ToJSON[int](nil), b.opts...)
			t.Cleanup(sink.Close)
			return sink
		},
		Taken: func() []int {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			for ctx.Err() == nil {
				for _, record := range consumer.PollFetches(ctx).Records() {
					n, err := strconv.Atoi(string(record.Value))
					releasetest.Must(t, err)
					taken = append(taken, n)
				}
			}
			return taken
		},
	}
}

// wantPositionInGroup checks where v0.2.0 keeps a sink's position: in the metadata of an offset of the group "ID.OUTPUT",
// for partition 0 of the sink's topic.
func (b *releasedBroker) wantPositionInGroup() {
	stored := b.committed("lists."+releasetest.Output, "out", 0)
	if stored.Offset != 0 || stored.Metadata == nil {
		b.t.Fatalf("the sink's group has %+v, want offset 0 with metadata", stored)
	}
	sink := kafka.NewSink("lists", "out", kafka.ToJSON[int](nil), b.opts...)
	defer sink.Close()
	at, err := sink.Resume(b.t.Context(), releasetest.Output)
	if err != nil || at == (sheaf.MessagePosition{}) || at.String() != *stored.Metadata {
		b.t.Fatalf("the sink resumed at %q, %v; want %q", at, err, *stored.Metadata)
	}
}

func (b *releasedBroker) committed(group, topic string, partition int32) kmsg.OffsetFetchResponseTopicPartition {
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.Topics = group, []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{partition}}}
	resp, err := req.RequestWith(b.t.Context(), b.client)
	releasetest.Must(b.t, err)
	releasetest.Must(b.t, kerr.ErrorForCode(resp.ErrorCode))
	return resp.Topics[0].Partitions[0]
}
