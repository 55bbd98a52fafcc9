package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// coordinatorOf returns the broker that keeps the offsets of a group. The client's own search would wait for any broker that hangs.
func (b *brokers) coordinatorOf(ctx context.Context, group string) (*kgo.Broker, error) {
	resp, err := hedged(ctx, b.client, func(ctx context.Context, to kmsg.Requestor) (*kmsg.FindCoordinatorResponse, error) {
		return (&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{group}}).RequestWith(ctx, to)
	})
	if err != nil {
		return nil, err
	}
	if len(resp.Coordinators) != 1 {
		return nil, errOmitted
	}
	if err := kerr.ErrorForCode(resp.Coordinators[0].ErrorCode); err != nil {
		return nil, err
	}
	return b.client.Broker(int(resp.Coordinators[0].NodeID)), nil
}

// commit sets the offsets of a group that has no members.
func (b *brokers) commit(ctx context.Context, group string, offsets map[partition]int64) error {
	coordinator, err := b.coordinatorOf(ctx, group)
	if err != nil {
		return err
	}
	byTopic := map[string][]kmsg.OffsetCommitRequestTopicPartition{}
	for p, offset := range offsets {
		part := kmsg.NewOffsetCommitRequestTopicPartition()
		part.Partition, part.Offset = p.number, offset
		byTopic[p.topic] = append(byTopic[p.topic], part)
	}
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	for name, parts := range byTopic {
		l, _ := b.leaderOf(partition{name, parts[0].Partition}) // the id is known without a leader too
		req.Topics = append(req.Topics, kmsg.OffsetCommitRequestTopic{Topic: name, TopicID: l.id, Partitions: parts})
	}
	resp, err := req.RequestWith(ctx, coordinator)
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

// committed returns the offsets that a group has for some partitions.
func (b *brokers) committed(ctx context.Context, group string, some []partition) (map[partition]int64, error) {
	coordinator, err := b.coordinatorOf(ctx, group)
	if err != nil {
		return nil, err
	}
	byTopic := map[string][]int32{}
	for _, p := range some {
		byTopic[p.topic] = append(byTopic[p.topic], p.number)
	}
	// Up to version 7 the request names one group, and from 8 a list of groups.
	req, listed := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewOffsetFetchRequestGroup()
	for name, numbers := range byTopic {
		req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: name, Partitions: numbers})
		listed.Topics = append(listed.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: name, Partitions: numbers})
	}
	listed.Group = group
	req.Group, req.Groups, req.RequireStable = group, []kmsg.OffsetFetchRequestGroup{listed}, true
	resp, err := req.RequestWith(ctx, coordinator)
	if err != nil {
		return nil, fmt.Errorf("ask the group's coordinator: %w", err)
	}
	return offsetsIn(resp)
}

func offsetsIn(resp *kmsg.OffsetFetchResponse) (map[partition]int64, error) {
	offsets, err := map[partition]int64{}, kerr.ErrorForCode(resp.ErrorCode)
	remember := func(p partition, offset int64, code int16) {
		if err = cmp.Or(err, kerr.ErrorForCode(code)); offset >= 0 {
			offsets[p] = offset
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			remember(partition{t.Topic, p.Partition}, p.Offset, p.ErrorCode)
		}
	}
	for _, g := range resp.Groups {
		err = cmp.Or(err, kerr.ErrorForCode(g.ErrorCode))
		for _, t := range g.Topics {
			for _, p := range t.Partitions {
				remember(partition{t.Topic, p.Partition}, p.Offset, p.ErrorCode)
			}
		}
	}
	if errors.Is(err, kerr.GroupIDNotFound) {
		err = nil
	}
	return offsets, err
}
