package kafka_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
)

func newest() kafka.Config { return kafka.Config{Start: kafka.StartAtNewest()} }

func TestStartAtNewestAppliesOnce(t *testing.T) {
	onKafka(t, func(b *bed) {
		dir := b.TempDir()
		b.produce(0, "100")
		commit := b.begin("1")
		a := b.run(dir, newest())
		commit(kgo.TryCommit)
		a.awaitSum(1)
		a.stop()

		b.addPartitions(3)
		b.produce(0, "2")
		b.produce(1, "4") // it was empty, so its position is still 0
		b.produce(2, "8")
		a = b.run(dir, newest())
		a.awaitSum(15)
		a.stop()

		b.produce(0, "16")
		b.run(dir, kafka.Config{}).awaitSum(31)
	})
}

func TestStartSurvivesACrashBeforeTheFirstRecord(t *testing.T) {
	onFake(t, func(b *bed) {
		dir := b.TempDir()
		b.produce(0, "100")
		a := b.unfedWith(dir, sheaf.Config{Epoch: time.Hour})
		fault := b.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Count: -1})
		_, err := a.in.AttachAll(b.Context(), b.open(newest()).Sources())
		b.must(err)
		b.produce(0, "1")
		ended, cancel := context.WithCancel(b.Context())
		cancel()
		_ = a.in.Close(ended)
		<-a.in.Done()
		_ = a.in.Close(ended) // waits for the lock of the store

		fault.Remove()
		b.produce(1, "2")
		a = b.unfed(dir)
		_, err = a.in.AttachAll(b.Context(), b.open(newest()).Sources())
		b.must(err)
		a.awaitSum(3)
	})
}

func TestStartIsTheSameForEveryReader(t *testing.T) {
	onFake(t, func(b *bed) {
		b.produce(0, "100")
		s := b.source(newest())
		b.produce(0, "1")
		for range 2 {
			r, err := s.Open(b.Context(), 0)
			b.must(err)
			if h := b.listen(r, time.Second); !slices.Equal(h.events, []int{1}) {
				b.Errorf("got %v, want 1", h)
			}
			b.must(r.Close())
		}
	})
}

func TestStartAppliesToPartitionsThatAreAttachedOneByOne(t *testing.T) {
	onFake(t, func(b *bed) {
		b.produce(0, "100")
		b.produce(1, "200")
		a := b.unfed("")
		for name, s := range b.open(newest()).Sources() {
			_, err := a.in.Attach(b.Context(), name, s)
			b.must(err)
		}
		b.produce(0, "1")
		b.produce(1, "2")
		a.awaitSum(3)
	})
}

func TestStartAtTime(t *testing.T) {
	onKafka(t, func(b *bed) {
		b.produce(0, "100")
		b.produce(1, "200")
		<-time.After(10 * time.Millisecond)
		at := time.Now()
		b.produce(0, "1")
		a := b.run("", kafka.Config{Start: kafka.StartAtTime(at)})
		b.produce(1, "2")
		a.awaitSum(3)
	})
}

func (b *bed) commitToGroup(group string, offset int64) {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group, req.Topics = group, []kmsg.OffsetCommitRequestTopic{{Topic: b.topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}}}
	resp, err := req.RequestWith(b.Context(), b.admin)
	b.must(err)
	b.must(kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}

func TestStartAtGroupReplacesAConsumer(t *testing.T) {
	check := func(b *bed) {
		dir, c := b.TempDir(), kafka.Config{Start: kafka.StartAtGroup(b.topic), Group: b.topic}
		b.produce(0, "100", "1")
		b.produce(1, "2") // the group has no offset for it
		b.commitToGroup(b.topic, 1)
		a := b.run(dir, c)
		a.awaitSum(3)
		if a.stop(); b.groupOffset(b.topic) != 2 {
			b.Errorf("the group has offset %d, want 2", b.groupOffset(b.topic))
		}
		b.produce(0, "4")
		b.run(dir, kafka.Config{Start: kafka.StartAtGroup("expired")}).awaitSum(7)
	}
	onKafka(t, check)
	onFake(t, check, kfake.MaxVersions(kversion.V2_8_0())) // requests name one group
}

func TestDeletedStartIsRefused(t *testing.T) {
	onKafka(t, func(b *bed) {
		b.produce(0, "100", "200", "1")
		b.commitToGroup(b.topic, 1)
		b.deleteBefore(2)
		b.run("", kafka.Config{Start: kafka.StartAtGroup(b.topic)}).awaitProblemSoon("SkipDeleted")
	})
}

func TestWrongStartIsRefused(t *testing.T) {
	onKafka(t, func(b *bed) {
		for _, s := range []kafka.Start{kafka.StartAtGroup(""), kafka.StartAtTime(time.Time{}), kafka.StartAtTime(time.Now().Add(time.Hour))} {
			_, err := kafka.Open(b.Context(), kafka.Config{Client: b.opts, Topics: []string{b.topic}, Start: s}, kafka.FromJSON[int])
			if !errors.Is(err, kafka.ErrConfig) {
				b.Errorf("%v: got %v, want ErrConfig", s, err)
			}
		}
		if err := <-b.run("", kafka.Config{Start: kafka.StartAtGroup("typo")}).fed; !errors.Is(err, kafka.ErrConfig) || !strings.Contains(err.Error(), "typo") {
			b.Errorf("got %v, want that the group has no offsets", err)
		}
		b.produce(0, "1")
		b.commitToGroup(b.topic, 3)
		if err := <-b.run("", kafka.Config{Start: kafka.StartAtGroup(b.topic)}).fed; !errors.Is(err, kafka.ErrConfig) || !strings.Contains(err.Error(), "ends at 1") {
			b.Errorf("got %v, want that the offset is beyond the end", err)
		}
	})
}

func TestStartIsFoundLaterIfTheLeaderIsAway(t *testing.T) {
	onFake(t, func(b *bed) {
		b.produce(0, "100")
		fault := b.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.NotLeaderForPartition, Count: -1})
		topics, a := b.open(newest()), b.unfed("")
		if _, err := a.in.AttachAll(b.Context(), topics.Sources()); !errors.Is(err, kerr.NotLeaderForPartition) {
			b.Errorf("got %v, want the error of the leader", err)
		}
		fault.Remove()
		_, err := a.in.AttachAll(b.Context(), topics.Sources())
		b.must(err)
		b.produce(0, "1")
		a.awaitSum(1)
	})
}
