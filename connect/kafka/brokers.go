package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// readCommitted is the isolation level of all requests.
const readCommitted = 1

// leader is the broker that leads a partition.
type leader struct {
	broker int32   // negative if there is none
	epoch  int32   // grows with each election; negative if the brokers do not tell it
	id     topicID // of the topic, as the brokers name it now
}

// topic is the newest that any broker has said of a topic.
type topic struct {
	id      topicID // the newest that was not zero
	leaders map[int32]leader
	err     error
}

// learn takes in what one broker says. Each broker answers from its own copy of the metadata, which may be old.
func (t *topic) learn(said *kmsg.MetadataResponseTopic, accepted []string) error {
	if said.ErrorCode != 0 {
		return needing("Read on the topic", kerr.ErrorForCode(said.ErrorCode))
	}
	id := topicID(said.TopicID)
	if !id.continues(t.id, accepted) {
		return id.errChanged()
	}
	t.id = cmp.Or(id, t.id)
	for _, p := range said.Partitions {
		old, known := t.leaders[p.Partition]
		if !known || p.LeaderEpoch > old.epoch || p.Leader >= 0 && (p.LeaderEpoch == old.epoch || p.LeaderEpoch < 0) {
			t.leaders[p.Partition] = leader{p.Leader, p.LeaderEpoch, id}
		}
	}
	return nil
}

// brokers knows which broker leads each partition, and runs their fetchers.
type brokers struct {
	client   *kgo.Client
	names    []string
	accepted []string // Config.AcceptIDs
	life     context.Context
	close    func()
	running  sync.WaitGroup

	mu       sync.Mutex // guards the maps, and the end of life against the start of a fetcher
	topics   map[string]*topic
	fetchers map[int32]*fetcher
}

func openBrokers(ctx context.Context, c Config) (*brokers, error) {
	client, err := newClient(append([]kgo.Opt{kgo.FetchMaxBytes(16 << 20), kgo.FetchIsolationLevel(kgo.ReadCommitted())}, c.Client...))
	if err != nil {
		return nil, err
	}
	warnOfIgnored(c.Logger, client, "options of the Kafka client have no effect on reading; a start position is set with kafka.Config.Start",
		ignoredByTopics(client, c.Client))
	b := &brokers{client: client, names: c.Topics, accepted: c.AcceptIDs, topics: map[string]*topic{}, fetchers: map[int32]*fetcher{}}
	for _, name := range c.Topics {
		b.topics[name] = &topic{leaders: map[int32]leader{}}
	}
	if _, err := b.list(ctx, manyBrokers); err != nil {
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
			_, _ = b.list(life, fewBrokers) // the readers that it concerns report it
		}
	})
	return b, nil
}

// How many brokers are asked for a second opinion. Of two, at least one is not a deposed leader.
const (
	fewBrokers  = 2
	manyBrokers = 5
)

// list asks any broker for the partitions and their leaders, and then some brokers by name. It reports whether most of these have answered.
func (b *brokers) list(ctx context.Context, some int) (confirmed bool, err error) {
	ask := metadataOf(b.names...)
	limited, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	first, err := hedged(limited, b.client, ask)
	if err != nil {
		return false, err
	}
	limited, cancel = context.WithTimeout(ctx, lookEvery)
	defer cancel()
	others := shuffled(b.client.DiscoveredBrokers())
	answers := make([]*kmsg.MetadataResponse, min(some, len(others)))
	var asking sync.WaitGroup
	for i := range answers {
		asking.Go(func() {
			if resp, err := ask(limited, others[i]); err == nil {
				answers[i] = resp
			}
		})
	}
	asking.Wait()
	got := slices.DeleteFunc(answers, func(resp *kmsg.MetadataResponse) bool { return resp == nil })
	return 2*len(got) > len(answers), b.learn(append(got, first))
}

// learn merges the answers of several brokers. A topic exists if one of them knows it, and was recreated if one of them says so.
func (b *brokers) learn(answers []*kmsg.MetadataResponse) (all error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	verdicts := map[string]error{}
	for _, resp := range answers {
		for i := range resp.Topics {
			name := *cmp.Or(resp.Topics[i].Topic, new(""))
			if b.topics[name] == nil {
				continue
			}
			err := b.topics[name].learn(&resp.Topics[i], b.accepted)
			if old, judged := verdicts[name]; !judged || errors.Is(err, ErrRecreated) || err == nil && !errors.Is(old, ErrRecreated) {
				verdicts[name] = err
			}
		}
	}
	for _, name := range b.names {
		t := b.topics[name]
		if t.err = verdicts[name]; t.err != nil {
			t.err = fmt.Errorf("topic %q: %w", name, t.err)
			all = errors.Join(all, t.err)
		}
	}
	return all
}

// expect records the id that the store has for a topic, in case the brokers have told none yet.
func (b *brokers) expect(name string, id topicID) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.topics[name].id = cmp.Or(b.topics[name].id, id)
}

// partitions returns the partitions of the topics that still exist.
func (b *brokers) partitions() (all []logName) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for name, t := range b.topics {
		if t.err != nil {
			continue
		}
		for number := range t.leaders {
			all = append(all, logName{partition: partition{name, number}, id: t.id})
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
		return l, fmt.Errorf("no Kafka broker leads %v: start a broker that has a replica of it: %w", p, kerr.LeaderNotAvailable)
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
		b.running.Go(b.fetchers[l.broker].watchEnds)
	}
	return b.fetchers[l.broker], nil
}

// The timestamps that stand for the ends of a partition.
const (
	latest        = -1
	earliest      = -2
	earliestLocal = -4 // the first offset on the leader's own disk; earlier ones are in tiered storage
)

// earliestLocalSince is the first version of ListOffsets that knows earliestLocal, in Kafka 3.5.
const earliestLocalSince = 8

// offset asks the leader of a partition for the first offset at or after a timestamp; -1 if there is none. The request names the leader's
// epoch, so that a deposed leader refuses it.
func (b *brokers) offset(ctx context.Context, p partition, timestamp int64, isolation int8) (int64, error) {
	offset, _, err := b.listOffset(ctx, p, timestamp, isolation)
	return offset, err
}

// listOffset is offset, and also returns the version of the answer.
func (b *brokers) listOffset(ctx context.Context, p partition, timestamp int64, isolation int8) (int64, int16, error) {
	l, err := b.leaderOf(p)
	if err != nil {
		return 0, 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTime)
	defer cancel()
	req, part := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	part.Partition, part.Timestamp, part.CurrentLeaderEpoch, req.IsolationLevel = p.number, timestamp, l.epoch, isolation
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: p.topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{part}}}
	resp, err := req.RequestWith(ctx, b.client.Broker(int(l.broker)))
	if err != nil {
		return 0, 0, fmt.Errorf("ask Kafka broker %d: %w", l.broker, err)
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return 0, 0, errOmitted
	}
	said := resp.Topics[0].Partitions[0]
	return said.Offset, resp.Version, kerr.ErrorForCode(said.ErrorCode)
}
