package kafka_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
)

// withhold answers the fetches from an offset on without records, but with a later end.
func (b *bed) withhold(from, end int64) (stop func()) {
	return intercept(b, func(req *kmsg.FetchRequest) kmsg.Response {
		if req.Topics[0].Partitions[0].FetchOffset < from {
			return nil
		}
		return withoutRecords(req, end)
	})
}

// answerOffsets makes brokers answer each question for an offset with the same one.
func (b *bed) answerOffsets(offset int64) {
	intercept(b, func(req *kmsg.ListOffsetsRequest) kmsg.Response {
		said := kmsg.ListOffsetsResponseTopic{Topic: b.topic}
		said.Partitions = []kmsg.ListOffsetsResponseTopicPartition{{Offset: offset}}
		return &kmsg.ListOffsetsResponse{Version: req.Version, Topics: []kmsg.ListOffsetsResponseTopic{said}}
	})
}

func TestPartitionIsCaughtUpBeforeOffsetsThatCompactionRemoved(t *testing.T) {
	for name, c := range map[string]struct {
		left   []string
		broker []kfake.Opt
	}{
		"all":               {},
		"the last":          {left: []string{"1", "2"}},
		"all, on Kafka 2.8": {broker: []kfake.Opt{kfake.MaxVersions(kversion.V2_8_0())}},
	} {
		t.Run(name, func(t *testing.T) {
			onFake(t, func(b *bed) {
				b.produce(0, c.left...)
				stop := b.withhold(int64(len(c.left)), 5)
				r := b.reader(kafka.Config{})
				h := b.listen(r, 10*time.Second)
				if end := r.(sheaf.Ender).End(); len(h.events) != len(c.left) || len(h.caughtUp) < 5 || end != uint64(len(c.left)) {
					b.Errorf("got %v and the end %d, want %v, at least five times, and nothing to read", h, end, c.left)
				}
				// The broker was wrong, and has a record in the gap.
				stop()
				b.produce(0, "7")
				if h := b.listen(r, 3*time.Second); !slices.Equal(h.events, []int{7}) {
					b.Errorf("got %v, want the record in the gap", h)
				}
			}, c.broker...)
		})
	}
}

func TestRemovedOffsetsAreNoProblem(t *testing.T) {
	onFake(t, func(b *bed) {
		b.withhold(0, 3)
		a := b.run("", kafka.Config{})
		<-time.After(time.Minute)
		if problems := a.in.Status().Problems; len(problems) > 0 {
			b.Errorf("got the problems %v", problems)
		}
	})
}

func TestRecordsInTieredStorageHoldBackTheTime(t *testing.T) {
	for name, c := range map[string]struct {
		answer int64
		broker []kfake.Opt
	}{
		"local from offset 1":               {answer: 1},
		"an old broker with a first record": {answer: 0, broker: []kfake.Opt{kfake.MaxVersions(kversion.V2_8_0())}},
	} {
		t.Run(name, func(t *testing.T) {
			onFake(t, func(b *bed) {
				b.withhold(0, 3)
				b.answerOffsets(c.answer)
				r := b.reader(kafka.Config{})
				if h, end := b.listen(r, time.Minute), r.(sheaf.Ender).End(); len(h.caughtUp) > 0 || end != 3 {
					b.Errorf("got %v and the end %d, want no time and 3", h, end)
				}
			}, c.broker...)
		})
	}
}
