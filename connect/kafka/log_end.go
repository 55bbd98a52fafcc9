package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A fetch names only the high watermark, and acknowledged records may lie beyond it: a new leader
// begins with the old watermark that it knew as a follower, and a replica that hangs holds the
// watermark back. A reader that stands there is not caught up. So each fetcher also asks its broker
// where the logs themselves end. OffsetForLeaderEpoch tells that, if it names the current epoch.

var errUnreplicated = errors.New("its leader has records that the other replicas have not confirmed: " +
	"check that they run and are in sync")

// logEnd is the newest answer to the question where a partition's log ends.
type logEnd struct {
	offset  int64
	at      time.Time // when it was asked; with an error, when that error began
	unknown bool      // the broker cannot tell, so the high watermark must do
	err     error
}

// lastingError returns the error once it has lasted too long. The receiver may be nil.
func (e *logEnd) lastingError(now time.Time) error {
	if e == nil || now.Sub(e.at) < longWait {
		return nil
	}
	return e.err
}

// watchEnds renews the log ends of all cursors every second, and sooner for a new cursor. It runs
// beside the fetches, so that a slow answer delays no record.
func (f *fetcher) watchEnds() {
	// The pause lets cursors that are opened together share a request.
	for pause(f.brokers.life, shortPoll) {
		f.renewEnds()
		select {
		case <-time.After(lookEvery - shortPoll):
		case <-f.newCursor:
		case <-f.brokers.life.Done():
		}
	}
}

func (f *fetcher) renewEnds() {
	req, waiting := f.endsRequest()
	if len(waiting) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(f.brokers.life, requestTime)
	defer cancel()
	asked := time.Now()
	answer, err := f.brokers.client.Broker(int(f.broker)).Request(ctx, onOwnConnection{req})
	resp, is := answer.(*kmsg.OffsetForLeaderEpochResponse)
	if err != nil || !is {
		end := logEnd{at: asked, err: cmp.Or(err, errOmitted)}
		if f.lacks(ctx, req) {
			end = logEnd{unknown: true}
		}
		for _, c := range waiting {
			f.recordEnd(c, end)
		}
		return
	}
	answers := map[partition]logEnd{}
	for _, t := range resp.Topics {
		for _, said := range t.Partitions {
			answers[partition{t.Topic, said.Partition}] = logEndOf(said, asked)
		}
	}
	for _, c := range waiting {
		f.recordEnd(c, cmp.Or(answers[c.partition], logEnd{at: asked, err: errOmitted}))
	}
}

// onOwnConnection is a [kmsg.TimeoutRequest], for which the client has a separate connection. On
// the usual one, a slow answer would hold up the requests for metadata, and these the fetches.
type onOwnConnection struct {
	*kmsg.OffsetForLeaderEpochRequest
}

func (onOwnConnection) Timeout() int32   { return 0 }
func (onOwnConnection) SetTimeout(int32) {}

// endsRequest returns a request for the partitions that this broker leads, and their cursors.
func (f *fetcher) endsRequest() (req *kmsg.OffsetForLeaderEpochRequest, waiting []*cursor) {
	byTopic := map[string][]kmsg.OffsetForLeaderEpochRequestTopicPartition{}
	for _, c := range f.allCursors() {
		l, err := f.leads(c.partition)
		switch {
		case err != nil: // the next fetch ends this cursor
		case l.epoch < 0:
			f.recordEnd(c, logEnd{unknown: true})
		default:
			part := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
			part.Partition = c.partition.number
			part.LeaderEpoch = l.epoch
			part.CurrentLeaderEpoch = l.epoch
			byTopic[c.partition.topic] = append(byTopic[c.partition.topic], part)
			waiting = append(waiting, c)
		}
	}
	req = kmsg.NewPtrOffsetForLeaderEpochRequest()
	req.ReplicaID = -1 // a consumer
	for name, parts := range byTopic {
		req.Topics = append(req.Topics, kmsg.OffsetForLeaderEpochRequestTopic{Topic: name, Partitions: parts})
	}
	return req, waiting
}

func logEndOf(said kmsg.OffsetForLeaderEpochResponseTopicPartition, asked time.Time) logEnd {
	err := kerr.ErrorForCode(said.ErrorCode)
	switch {
	case isAny(err, kerr.ClusterAuthorizationFailed, kerr.UnsupportedVersion):
		return logEnd{unknown: true} // before Kafka 2.3, only brokers may ask
	case err != nil:
		return logEnd{at: asked, err: err}
	case said.EndOffset < 0:
		return logEnd{unknown: true}
	}
	return logEnd{offset: said.EndOffset, at: asked}
}

// lacks reports whether the broker says that it does not know a kind of request. The client has
// no exported error for that.
func (f *fetcher) lacks(ctx context.Context, req kmsg.Request) bool {
	ask := kmsg.NewPtrApiVersionsRequest()
	ask.ClientSoftwareName = "sheaf"
	ask.ClientSoftwareVersion = "unknown" // a broker refuses an empty one
	resp, err := ask.RequestWith(ctx, f.brokers.client.Broker(int(f.broker)))
	if err != nil || resp.ErrorCode != 0 {
		return false
	}
	return !slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == req.Key()
	})
}

// recordEnd gives a cursor an answer. It keeps a failure that repeats as it is, so that the reader
// reports one lasting wait.
func (f *fetcher) recordEnd(c *cursor, end logEnd) {
	if end.err != nil {
		old := c.logEnd.Load()
		if old != nil && old.err != nil {
			if codeOf(old.err) == codeOf(end.err) {
				return
			}
			end.at = old.at
		}
		end.err = fmt.Errorf("ask Kafka broker %d where the log ends: %w", f.broker, end.err)
	}
	c.logEnd.Store(&end)
}

// codeOf returns the code of an error of Kafka, and 0 for any other error.
func codeOf(err error) int16 {
	if e, is := errors.AsType[*kerr.Error](err); is {
		return e.Code
	}
	return 0
}
