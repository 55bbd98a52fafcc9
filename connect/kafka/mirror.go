package kafka

import (
	"cmp"
	"context"
	"maps"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"go.uber.org/zap"
)

// mirror commits the sealed offsets to the group while the instance coordinates, and once more when ctx ends.
func (t *Topics[E]) mirror(ctx context.Context, in Instance[E]) {
	var (
		committed map[partition]int64
		when      time.Time
		failing   bool
	)
	for more := true; more; {
		more = pause(ctx, lookEvery)
		if s := in.Status(); s.Member != s.Coordinator {
			continue
		}
		sealed := t.sealed(in)
		if len(sealed) == 0 || maps.Equal(sealed, committed) && time.Since(when) < renewEvery {
			continue
		}
		err := t.commit(sealed)
		if err == nil {
			committed, when = sealed, time.Now()
		} else if !failing && t.brokers.life.Err() == nil {
			t.config.Logger.Warn("the Kafka group does not take the sealed offsets, so its lag is out of date; it must have no consumers",
				zap.String("group", t.config.Group), zap.Error(err))
		}
		failing = err != nil
	}
}

func (t *Topics[E]) sealed(in Instance[E]) map[partition]int64 {
	byLog, sealed := map[string]uint64{}, map[partition]int64{}
	for _, cut := range in.Cuts() {
		byLog[cut.Log] = cut.At
	}
	for _, p := range t.brokers.partitions() {
		if at, known := byLog[p.Log()]; known {
			sealed[p] = int64(at)
		}
	}
	return sealed
}

func (t *Topics[E]) commit(offsets map[partition]int64) error {
	ctx, cancel := context.WithTimeout(t.brokers.life, requestTime)
	defer cancel()
	byTopic := map[partition][]kmsg.OffsetCommitRequestTopicPartition{}
	for p, offset := range offsets {
		part, of := kmsg.NewOffsetCommitRequestTopicPartition(), partition{topic: p.topic, id: p.id}
		part.Partition, part.Offset = p.number, offset
		byTopic[of] = append(byTopic[of], part)
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = t.config.Group
	for of, parts := range byTopic {
		req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: of.topic, TopicID: of.id, Partitions: parts})
	}
	resp, err := req.RequestWith(ctx, t.brokers.client)
	if err != nil {
		return err
	}
	for _, said := range resp.Topics {
		for _, p := range said.Partitions {
			err = cmp.Or(err, kerr.ErrorForCode(p.ErrorCode))
		}
	}
	return err
}
