package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrRecreated says that a topic has another id than when it was first read, so the sealed offsets do not apply to it.
var ErrRecreated = errors.New("the topic was deleted and created again, or this is another Kafka cluster: " +
	"to read it from its start, run the program without it, forget its sources (sheaf forget-source), and add it again")

var errClosed = errors.New("the Kafka connector is closed: close the instance first")

// partition is a partition of one incarnation of a topic.
type partition struct {
	topic  string
	id     [16]byte
	number int32
}

// String returns the name of the source.
func (p partition) String() string { return fmt.Sprintf("%s/%d", p.topic, p.number) }

// Log fits into 255 bytes for any topic.
func (p partition) Log() string { return fmt.Sprintf("kafka:%.200s/%x/%d", p.topic, p.id, p.number) }

// leader is the broker that leads a partition; negative if none does.
type leader struct{ broker, epoch int32 }

// topic is what the brokers have last said of a topic.
type topic struct {
	id      [16]byte // as first seen
	leaders map[int32]leader
	err     error
}

// brokers knows which broker leads each partition, and runs their fetchers.
type brokers struct {
	client  *kgo.Client
	names   []string
	life    context.Context
	close   func()
	running sync.WaitGroup

	mu       sync.Mutex // guards the maps, and the end of life against the start of a fetcher
	topics   map[string]*topic
	fetchers map[int32]*fetcher
}

func openBrokers(ctx context.Context, c Config) (*brokers, error) {
	client, err := newClient(append([]kgo.Opt{kgo.FetchMaxBytes(16 << 20)}, c.Client...))
	if err != nil {
		return nil, err
	}
	b := &brokers{client: client, names: c.Topics, topics: map[string]*topic{}, fetchers: map[int32]*fetcher{}}
	if err := b.list(ctx); err != nil {
		client.Close()
		return nil, err
	}
	life, cancel := context.WithCancel(context.WithoutCancel(ctx))
	b.life, b.close = life, sync.OnceFunc(func() {
		b.mu.Lock()
		cancel()
		b.mu.Unlock()
		client.Close()
		b.running.Wait()
	})
	b.running.Go(func() {
		for pause(life, lookEvery) {
			_ = b.list(life) // the readers that it concerns report it
		}
	})
	return b, nil
}

// list asks for the partitions and their leaders.
func (b *brokers) list(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range b.names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	resp, err := req.RequestWith(ctx, b.client)
	if err != nil {
		return fmt.Errorf("ask the brokers %v: %w", b.client.OptValue(kgo.SeedBrokers), err)
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, said := range resp.Topics {
		if said.Topic == nil {
			continue
		}
		t := cmp.Or(b.topics[*said.Topic], &topic{id: said.TopicID, leaders: map[int32]leader{}})
		b.topics[*said.Topic] = t
		if t.err = kerr.ErrorForCode(said.ErrorCode); t.err == nil && said.TopicID != t.id {
			t.err = ErrRecreated
		}
		if t.err != nil {
			t.err = fmt.Errorf("topic %q: %w", *said.Topic, t.err)
			err = errors.Join(err, t.err)
			continue
		}
		for _, p := range said.Partitions {
			t.leaders[p.Partition] = leader{p.Leader, p.LeaderEpoch}
		}
	}
	return err
}

// partitions returns those of the topics that still exist.
func (b *brokers) partitions() (all []partition) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name, t := range b.topics {
		if t.err != nil {
			continue
		}
		for number := range t.leaders {
			all = append(all, partition{name, t.id, number})
		}
	}
	return all
}

func (b *brokers) leaderOf(p partition) (leader, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.topics[p.topic]
	l := t.leaders[p.number]
	if t.err == nil && l.broker < 0 {
		return l, fmt.Errorf("no Kafka broker leads %v: %w", p, kerr.LeaderNotAvailable)
	}
	return l, t.err
}

// fetcherOf returns the fetcher of a partition's leader.
func (b *brokers) fetcherOf(p partition) (*fetcher, error) {
	l, err := b.leaderOf(p)
	if err != nil {
		return nil, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.life.Err() != nil {
		return nil, errClosed
	}
	if b.fetchers[l.broker] == nil {
		b.fetchers[l.broker] = newFetcher(b, l.broker)
		b.running.Go(b.fetchers[l.broker].run)
	}
	return b.fetchers[l.broker], nil
}

// The timestamps that stand for the two ends of a partition.
const (
	latest   = -1
	earliest = -2
)

// offset asks where a partition begins or ends.
func (b *brokers) offset(ctx context.Context, p partition, which int64) (int64, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	req, part := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	part.Partition, part.Timestamp = p.number, which
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{part}}}
	resp, err := req.RequestWith(ctx, b.client)
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, errOmitted
	}
	said := resp.Topics[0].Partitions[0]
	return said.Offset, kerr.ErrorForCode(said.ErrorCode)
}
