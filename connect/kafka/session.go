package kafka

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/waiting"
)

// session is a transactional producer with one epoch. The position is the metadata of an offset: that of partition 0 of the topic, in the
// group that is named like the transactional id.
type session struct {
	id, topic string
	client    *kgo.Client
	close     func()
	producer  int64
	epoch     int16
	layout    string // the brokers and the topic's leaders at the start
}

// settleTime is the first wait for Kafka to complete the transaction before. A busy sink meets that at every transaction, and with the
// client's default of 20 ms it would spend most of its time waiting.
const settleTime = time.Millisecond

// mostBuffered lets the client take all records of a transaction, which are in memory in any case. With
// its default, the sink would stop encoding while it waits for the brokers.
const mostBuffered = 1 << 18

// retryPause precedes the next try of a request. The client may pick a broker that hangs several times in a row. With
// its own pauses, which double, the dialer would by then have stopped avoiding that broker.
func retryPause(failures int) time.Duration {
	const step, longest = 50 * time.Millisecond, 5 * time.Second
	return min(time.Duration(failures+1)*step, longest)
}

// openSession fences the earlier sessions of an id. Kafka aborts or completes their transaction first.
func openSession(ctx context.Context, id, topic string, opts []kgo.Opt) (_ *session, err error) {
	// With later versions of the protocol (KIP-890), each commit changes the epoch, and the client would not learn of writePosition's.
	ours := []kgo.Opt{kgo.TransactionalID(id), kgo.DefaultProduceTopic(topic), kgo.MaxVersions(kversion.V3_7_0())}
	defaults := []kgo.Opt{
		kgo.ConcurrentTransactionsBackoff(settleTime), kgo.MaxBufferedRecords(mostBuffered), kgo.RetryBackoffFn(retryPause),
	}
	client, err := newClient(slices.Concat(defaults, opts, ours))
	if err != nil {
		return nil, err
	}
	s := &session{id: id, topic: topic, client: client, close: sync.OnceFunc(client.Close)}
	defer func() {
		if err != nil {
			s.close()
		}
	}()
	end := waiting.For(ctx, errNoBroker)
	s.layout, err = s.look(ctx)
	if end(); err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) { // the first record may create the topic
		return nil, err
	}
	ctx, done := s.begin(ctx, fencing)
	defer done(&err)
	s.producer, s.epoch, err = client.ProducerID(ctx)
	return s, err
}

// position reads the position; zero if there is none.
func (s *session) position(ctx context.Context) (_ sheaf.MessagePosition, err error) {
	ctx, done := s.begin(ctx, readingPosition)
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
		return sheaf.MessagePosition{}, err
	}
	return sheaf.ParseMessagePosition(text)
}

// produce adds some messages to the transaction. If it fails, it returns the messages that the brokers did not take; none if the
// encoder has failed, which may be nil.
func (s *session) produce(ctx context.Context, some []message, encode encoder) (failed []message, err error) {
	ctx, done := s.begin(ctx, producing)
	defer done(&err)
	records, errs := make([]kgo.Record, len(some)), map[*kgo.Record]error{}
	var answered sync.WaitGroup
	promise := func(r *kgo.Record, err error) { // the client calls promises one at a time
		if err != nil {
			errs[r] = err
		}
		answered.Done()
	}
	var now time.Time
	for i := range some {
		if i%(encodeFirst/4) == 0 { // the client would read the clock for each record
			now = time.Now()
		}
		if some[i].record == nil {
			if err = encode(ctx, min(i+encodeFirst/4, len(some))); err != nil {
				break
			}
		}
		records[i] = *some[i].record // the client changes it
		if records[i].Timestamp.IsZero() {
			records[i].Timestamp = now
		}
		answered.Add(1)
		s.client.Produce(ctx, &records[i], promise)
	}
	_ = s.client.Flush(ctx) // if ctx ends, the client is closed, which fails the records
	if answered.Wait(); err != nil || len(errs) == 0 {
		return nil, err
	}
	for i := range some {
		if why := errs[&records[i]]; why != nil {
			failed = append(failed, some[i])
			if err == nil || !ofMessage(err) && ofMessage(why) {
				err = why
			}
		}
	}
	return failed, cmp.Or(ctx.Err(), err)
}

// commit commits the records of the transaction with a position.
func (s *session) commit(ctx context.Context, at sheaf.MessagePosition) (err error) {
	ctx, done := s.begin(ctx, committing)
	defer done(&err)
	if err := s.addPosition(ctx, at); err != nil {
		return err
	}
	return s.client.EndTransaction(ctx, kgo.TryCommit)
}

// writePosition commits a position alone. The client itself would not end a transaction without records.
func (s *session) writePosition(ctx context.Context, at sheaf.MessagePosition) (err error) {
	ctx, done := s.begin(ctx, committing)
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
	return onceSettled(ctx, func() error {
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
}

// onceSettled repeats a request while Kafka is still completing the transaction before, or has no coordinator for the group yet, or the
// client has asked a broker that hangs.
func onceSettled(ctx context.Context, request func() error) error {
	for settle := settleTime; ; settle = min(2*settle, 20*time.Millisecond) {
		err, wait := request(), settle
		if isAny(err, kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator) || errors.Is(err, muteError{}) {
			wait = hedgeAfter
		} else if !isAny(err, kerr.ConcurrentTransactions, kerr.UnstableOffsetCommit) {
			return err
		}
		if !pause(ctx, wait) {
			return err
		}
	}
}
