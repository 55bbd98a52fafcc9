package kafka

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	longPoll  = 250 * time.Millisecond // for which a broker holds a fetch without records; a new reader may wait so long
	shortPoll = 50 * time.Millisecond  // between two empty fetches while some reader has no room
)

var errOmitted = errors.New("the broker's answer omits the partition")

// fetcher fetches from one broker, with one request for all cursors that have room. It retries nothing: an error ends the cursor, and
// Sheaf shows it and opens the source again.
type fetcher struct {
	brokers      *brokers
	broker       int32
	decompressor kgo.Decompressor
	news         chan struct{} // a cursor is new, or has room again

	mu      sync.Mutex // guards cursors
	cursors map[*cursor]bool
}

func newFetcher(b *brokers, broker int32) *fetcher {
	f := &fetcher{brokers: b, broker: broker, news: make(chan struct{}, 1), cursors: map[*cursor]bool{}}
	if f.decompressor = option[kgo.Decompressor](b.client, kgo.WithDecompressor); f.decompressor == nil {
		f.decompressor = kgo.DefaultDecompressor()
	}
	return f
}

func (f *fetcher) add(c *cursor) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cursors[c] = true
	f.wake()
}

func (f *fetcher) remove(c *cursor) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.cursors, c)
}

func (f *fetcher) wake() {
	select {
	case f.news <- struct{}{}:
	default:
	}
}

func (f *fetcher) run() {
	for f.brokers.life.Err() == nil {
		var again <-chan time.Time
		if ready, wait := f.ready(); len(ready) > 0 {
			again = time.After(shortPoll)
			if f.fetch(ready, wait) {
				continue
			}
		}
		select {
		case <-again:
		case <-f.news:
		case <-f.brokers.life.Done():
		}
	}
}

// ready returns the cursors that have room, and how long the broker may wait for records. It must not wait while a cursor is left out,
// or idle partitions would slow down a busy one.
func (f *fetcher) ready() (ready map[partition]*cursor, wait time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	ready, wait = make(map[partition]*cursor, len(f.cursors)), longPoll
	for c := range f.cursors {
		if len(c.pieces) == 0 {
			ready[c.partition] = c
		}
		if !c.answered {
			wait = 0
		}
	}
	if len(ready) < len(f.cursors) {
		wait = 0
	}
	return ready, wait
}

// fetch gives each cursor at most one piece, and reports whether any has moved.
func (f *fetcher) fetch(ready map[partition]*cursor, wait time.Duration) (moved bool) {
	req, asked := f.request(ready, wait), time.Now()
	resp, err := req.RequestWith(f.brokers.life, f.brokers.client.Broker(int(f.broker)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err == nil && resp.ThrottleMillis > 0 && len(resp.Topics) == 0 { // over a quota; the client delays the next request
		return false
	}
	for i := 0; err == nil && i < len(resp.Topics); i++ {
		t := &resp.Topics[i]
		p := topicOf(req, t)
		for j := range t.Partitions {
			p.number = t.Partitions[j].Partition
			if c := ready[p]; c != nil {
				delete(ready, p)
				before := c.next
				if err := c.take(&t.Partitions[j], asked, f.decompressor); err != nil {
					f.fail(c, err)
				}
				moved = moved || c.next > before
			}
		}
	}
	for _, c := range ready {
		f.fail(c, cmp.Or(err, errOmitted))
	}
	return moved
}

// topicOf finds the topic of an answer, which has only its name or only its id.
func topicOf(req *kmsg.FetchRequest, said *kmsg.FetchResponseTopic) partition {
	for _, t := range req.Topics {
		if said.Topic == t.Topic || said.Topic == "" && said.TopicID == t.TopicID {
			return partition{topic: t.Topic, id: t.TopicID}
		}
	}
	return partition{}
}

// request returns a fetch for some cursors. It ends and deletes those whose partitions this broker no longer leads.
func (f *fetcher) request(ready map[partition]*cursor, wait time.Duration) *kmsg.FetchRequest {
	req, most := kmsg.NewPtrFetchRequest(), option[int32](f.brokers.client, kgo.FetchMaxPartitionBytes)
	req.MaxWaitMillis, req.MinBytes, req.MaxBytes = int32(wait.Milliseconds()), 1, option[int32](f.brokers.client, kgo.FetchMaxBytes)
	req.ReplicaID, req.SessionEpoch, req.IsolationLevel = -1, -1, 1 // a consumer without a session that reads committed records
	byTopic := map[partition][]kmsg.FetchRequestTopicPartition{}
	for p, c := range ready {
		l, err := f.brokers.leaderOf(p)
		if err != nil || l.broker != f.broker {
			f.fail(c, cmp.Or[error](err, kerr.NotLeaderForPartition))
			delete(ready, p)
			continue
		}
		part, t := kmsg.NewFetchRequestTopicPartition(), partition{topic: p.topic, id: p.id}
		part.Partition, part.CurrentLeaderEpoch, part.FetchOffset, part.PartitionMaxBytes = p.number, l.epoch, c.next, most
		byTopic[t] = append(byTopic[t], part)
	}
	for t, parts := range byTopic {
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: t.topic, TopicID: t.id, Partitions: shuffled(parts)})
	}
	req.Topics = shuffled(req.Topics)
	return req
}

// shuffled lets no partition starve: a broker fills its answer in order, and only the first batch may exceed the limits.
func shuffled[T any](s []T) []T {
	rand.Shuffle(len(s), func(i, j int) { s[i], s[j] = s[j], s[i] })
	return s
}

func (f *fetcher) fail(c *cursor, err error) {
	f.remove(c)
	c.pieces <- piece{err: fmt.Errorf("fetch %v from Kafka broker %d: %w", c.partition, f.broker, err)}
}
