package natsjs

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"
)

// consumer brings the messages of a stream after a position. It repairs nothing: after any fault, Sheaf opens another reader.
type consumer struct {
	stream
	id        string
	pulling   jetstream.ConsumeContext
	pullBytes int // the most that one pull request asks for
	messages  chan jetstream.Msg
	room      *semaphore.Weighted   // bounds the bytes of messages
	refusal   atomic.Pointer[error] // the last complaint about a pull request, unless a message came after it
	end       context.CancelFunc
	taken     uint64 // messages so far
}

const (
	aheadBytes   = 4 << 20 // of messages that wait for the reader; at this limit the consumer stops pulling
	leastWeight  = 256     // bytes that a message takes besides its contents
	headerWeight = 64      // bytes that a header takes besides its name and value
)

func weightOf(m jetstream.Msg) int64 {
	weight := leastWeight + len(m.Subject()) + len(m.Data())
	for name, values := range m.Headers() {
		for _, value := range values {
			weight += headerWeight + len(name) + len(value)
		}
	}
	return int64(min(weight, aheadBytes))
}

var errMissed = errors.New("the consumer has not delivered all messages, as when its server restarts or hangs: a new consumer reads them again")

func consume(ctx context.Context, s stream, limits *jetstream.StreamConfig, subjects []string, position uint64) (*consumer, error) {
	config := jetstream.ConsumerConfig{
		Description: "a reader of Sheaf", FilterSubjects: subjects, DeliverPolicy: jetstream.DeliverByStartSequencePolicy, OptStartSeq: position + 1,
		AckPolicy: jetstream.AckNonePolicy, MemoryStorage: true, Replicas: 1,
		InactiveThreshold: min(time.Minute, cmp.Or(limits.ConsumerLimits.InactiveThreshold, time.Minute)),
	}
	if len(subjects) == 1 && hasOneFilter(s.js.Conn()) {
		config.FilterSubject, config.FilterSubjects = subjects[0], nil
	}
	made, err := s.createConsumer(ctx, config)
	if err != nil {
		return nil, err
	}
	life, end := context.WithCancel(context.Background())
	c := &consumer{
		stream: s, id: made.CachedInfo().Name, messages: make(chan jetstream.Msg, aheadBytes/leastWeight), room: semaphore.NewWeighted(aheadBytes), end: end,
		pullBytes: int(s.js.Conn().MaxPayload()) + 256<<10, // more would only fill the server's queue for a slow link
	}
	var size jetstream.PullConsumeOpt = jetstream.PullMaxBytes(c.pullBytes)
	if most := made.CachedInfo().Config.MaxRequestBatch; most > 0 {
		size = jetstream.PullMaxMessagesWithBytesLimit(most, c.pullBytes)
	}
	c.pulling, err = made.Consume(func(m jetstream.Msg) {
		if c.refusal.Store(nil); c.room.Acquire(life, weightOf(m)) == nil {
			c.messages <- m
		}
	}, size, jetstream.ConsumeErrHandler(func(_ jetstream.ConsumeContext, err error) { c.refusal.Store(&err) }))
	if err != nil {
		end()
		return nil, fmt.Errorf("pull from a consumer: %w", err)
	}
	return c, nil
}

// createConsumer gives each copy of its request another name, so that a cluster may place it on another server. It deletes the spare ones.
func (s stream) createConsumer(ctx context.Context, config jetstream.ConsumerConfig) (jetstream.Consumer, error) {
	var (
		mu    sync.Mutex
		names []string
	)
	made, err := ask(ctx, s, "create a consumer", func(ctx context.Context) (jetstream.Consumer, error) {
		named := config
		named.Name = rand.Text()[:12]
		mu.Lock()
		names = append(names, named.Name)
		mu.Unlock()
		return s.js.CreateConsumer(ctx, s.name, named)
	})
	for _, name := range names {
		if conn := s.js.Conn(); err != nil || name != made.CachedInfo().Name {
			_ = conn.PublishRequest(s.api("CONSUMER.DELETE."+s.name+"."+name), conn.NewInbox(), nil) // otherwise it expires
		}
	}
	return made, err
}

// cannotBring reports whether a message never comes through a consumer. It is too large if max_payload was lowered after it was stored.
// And the client takes a message without data that has the header Status for a notice of the server.
func (c *consumer) cannotBring(m *stored) bool {
	const reply = 1 << 10 // bytes of the reply subject, which count too
	return len(m.Subject)+len(m.Header)+len(m.Data)+reply > c.pullBytes || len(m.Data) == 0 && m.headers().Get("Status") != ""
}

// batch returns a message that was received, and the messages that wait after it.
func (c *consumer) batch(first jetstream.Msg) (all []message, _ error) {
	for m, more := first, len(c.messages); ; m, more = <-c.messages, more-1 {
		c.room.Release(weightOf(m))
		meta, err := m.Metadata()
		if err != nil {
			return nil, err
		}
		if c.taken++; meta.Sequence.Consumer != c.taken {
			return all, errMissed
		}
		if all = append(all, message{Msg: m, sequence: meta.Sequence.Stream}); more == 0 {
			return all, nil
		}
	}
}

func (c *consumer) close() {
	c.end()
	c.pulling.Stop()
	if c.connected() == nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = c.js.DeleteConsumer(ctx, c.name, c.id) // otherwise it expires
	}
}
