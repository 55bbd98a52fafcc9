package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/sheaf-go/sheaf"
)

// session is a transactional producer with one epoch. The position is the metadata of an offset: that of partition 0 of the topic, in the
// group that is named like the transactional id.
type session struct {
	id, topic string
	client    *kgo.Client
	close     func()
	producer  int64
	epoch     int16
}

// openSession fences the earlier sessions of an id. Kafka aborts or completes their transaction first.
func openSession(ctx context.Context, id, topic string, opts []kgo.Opt) (_ *session, err error) {
	// With later versions of the protocol (KIP-890), each commit changes the epoch, and the client would not learn of writePosition's.
	ours := []kgo.Opt{kgo.TransactionalID(id), kgo.DefaultProduceTopic(topic), kgo.MaxVersions(kversion.V3_7_0()), kgo.WithHooks(dialPause{})}
	client, err := newClient(slices.Concat(opts, ours))
	if err != nil {
		return nil, err
	}
	s := &session{id: id, topic: topic, client: client, close: sync.OnceFunc(client.Close)}
	ctx, done := s.bounded(ctx)
	defer done(&err)
	if s.producer, s.epoch, err = client.ProducerID(ctx); err != nil {
		s.close()
		return nil, fmt.Errorf("fence earlier writers: %w", err)
	}
	return s, nil
}

// dialPause makes the client rest after a connection has failed. It would add partitions to a transaction again and again without a pause.
type dialPause struct{}

// OnBrokerConnect implements [kgo.HookBrokerConnect].
func (dialPause) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil {
		<-time.After(50 * time.Millisecond)
	}
}

// slowCall is the time after which a call asks the brokers why it waits.
const slowCall = 3 * time.Second

// bounded gives a call the time of a transaction, or less if the brokers or the topic are gone: the client would retry in silence. It closes
// the client if the context ends first, since records in flight ignore that. The caller passes its error to done, which adds the cause.
func (s *session) bounded(ctx context.Context) (_ context.Context, done func(*error)) {
	ctx, cancel := context.WithTimeout(ctx, option[time.Duration](s.client, kgo.TransactionTimeout))
	stop := context.AfterFunc(ctx, s.close)
	var gone error
	var watching sync.WaitGroup
	watching.Go(func() {
		for pause(ctx, slowCall) {
			if err := s.reach(ctx); err != nil && ctx.Err() == nil {
				gone = err
				cancel()
			}
		}
	})
	return ctx, func(err *error) {
		stop()
		cancel()
		if watching.Wait(); gone != nil && *err != nil {
			*err = gone
		}
	}
}

// reach returns an error if no broker can be reached, or the topic does not exist.
func (s *session) reach(ctx context.Context) error {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &s.topic}}
	var resp *kmsg.MetadataResponse
	err := s.client.Ping(ctx) // it tries each broker once, whereas the client repeats a request for many seconds
	if err == nil {
		resp, err = req.RequestWith(ctx, s.client)
	}
	if err != nil {
		return fmt.Errorf("ask the brokers %v: %w", s.client.OptValue(kgo.SeedBrokers), err)
	}
	if len(resp.Topics) == 1 && resp.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code {
		return fmt.Errorf("check the name of the topic, or create it: %w", kerr.UnknownTopicOrPartition)
	}
	return nil
}

// position reads the position; zero if there is none.
func (s *session) position(ctx context.Context) (_ sheaf.MessagePosition, err error) {
	ctx, done := s.bounded(ctx)
	defer done(&err)
	var text string
	err = onceSettled(ctx, func() error {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Group, req.RequireStable, req.Topics = s.id, true, []kmsg.OffsetFetchRequestTopic{{Topic: s.topic, Partitions: []int32{0}}}
		resp, err := req.RequestWith(ctx, s.client)
		if err != nil {
			return err
		}
		if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return cmp.Or(kerr.ErrorForCode(resp.ErrorCode), errOmitted)
		}
		said := resp.Topics[0].Partitions[0]
		text = *cmp.Or(said.Metadata, new(""))
		return kerr.ErrorForCode(said.ErrorCode)
	})
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return sheaf.MessagePosition{}, fmt.Errorf("read the position: %w", err)
	}
	return sheaf.ParseMessagePosition(text)
}

// write commits some records with the position of the last.
func (s *session) write(ctx context.Context, records []*kgo.Record, positionOf func(int) sheaf.MessagePosition) (err error) {
	ctx, done := s.bounded(ctx)
	defer done(&err)
	if err := s.client.BeginTransaction(); err != nil {
		return err
	}
	for _, result := range s.client.ProduceSync(ctx, records...) {
		if result.Err != nil {
			return fmt.Errorf("produce message %v: %w", positionOf(slices.Index(records, result.Record)), cmp.Or(ctx.Err(), result.Err))
		}
	}
	if err := s.addPosition(ctx, positionOf(len(records)-1)); err != nil {
		return err
	}
	return s.client.EndTransaction(ctx, kgo.TryCommit)
}

// writePosition commits a position alone. The client itself would not end a transaction without records.
func (s *session) writePosition(ctx context.Context, at sheaf.MessagePosition) (err error) {
	ctx, done := s.bounded(ctx)
	defer done(&err)
	if err := s.addPosition(ctx, at); err != nil {
		return err
	}
	req := kmsg.EndTxnRequest{TransactionalID: s.id, ProducerID: s.producer, ProducerEpoch: s.epoch, Commit: true}
	resp, err := req.RequestWith(ctx, s.client)
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.ErrorCode)
}

// addPosition adds a position to the transaction. It names the session's first epoch, so it fails if the client has got another by itself.
func (s *session) addPosition(ctx context.Context, at sheaf.MessagePosition) error {
	err := onceSettled(ctx, func() error {
		add := kmsg.AddOffsetsToTxnRequest{TransactionalID: s.id, ProducerID: s.producer, ProducerEpoch: s.epoch, Group: s.id}
		added, err := add.RequestWith(ctx, s.client)
		if err != nil {
			return err
		}
		if added.ErrorCode != 0 {
			return kerr.ErrorForCode(added.ErrorCode)
		}
		req := kmsg.TxnOffsetCommitRequest{TransactionalID: s.id, ProducerID: s.producer, ProducerEpoch: s.epoch, Group: s.id, Generation: -1}
		part := kmsg.TxnOffsetCommitRequestTopicPartition{LeaderEpoch: -1, Metadata: new(at.String())}
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: s.topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{part}}}
		resp, err := req.RequestWith(ctx, s.client)
		if err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return errOmitted
		}
		return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
	})
	if err != nil {
		return fmt.Errorf("store the position: %w", err)
	}
	return nil
}

// onceSettled repeats a request while Kafka is still completing the transaction before.
func onceSettled(ctx context.Context, request func() error) error {
	for {
		err := request()
		if !errors.Is(err, kerr.ConcurrentTransactions) && !errors.Is(err, kerr.UnstableOffsetCommit) || !pause(ctx, 20*time.Millisecond) {
			return err
		}
	}
}
