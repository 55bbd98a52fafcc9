package kafka_test

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
)

// oneAfter returns the message that is ten after a position.
func oneAfter(n int) sheaf.Messages[int] {
	m := messages(n+10, n+10)
	m.After = position(n)
	return m
}

// configure sets a property of the topic.
func (b *bed) configure(name, value string) {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: b.topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: name, Value: &value}},
	}}
	resp, err := req.RequestWith(b.Context(), b.admin)
	b.must(err)
	b.must(kerr.ErrorForCode(resp.Resources[0].ErrorCode))
	<-time.After(time.Second) // until all brokers know it
}

// sinkOf returns a sink of uncompressed records with keys of 200 bytes, which a function may change.
func (b *bed) sinkOf(change func(int, *kgo.Record)) *kafka.Sink[int] {
	s := kafka.NewSink(b.topic, b.topic, func(n int) (*kgo.Record, error) {
		r := kgo.KeyStringRecord(strings.Repeat("k", 200), strconv.Itoa(n))
		change(n, r)
		return r, nil
	}, append(b.opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	b.Cleanup(s.Close)
	b.resume(s, 0)
	return s
}

func upTo(last int) (all []int) {
	for n := range last {
		all = append(all, n+1)
	}
	return all
}

// written counts the records and markers of both partitions, also the aborted ones.
func (b *bed) written() (n int64) {
	for _, s := range b.open(kafka.Config{}).Sources() {
		r, err := s.Open(b.Context(), 0)
		b.must(err)
		n += int64(r.(sheaf.Ender).End())
		b.must(r.Close())
	}
	return n
}

func TestRefusedBatchIsSplit(t *testing.T) {
	onKafka(t, func(b *bed) {
		b.configure("max.message.bytes", "8192")
		s := b.sinkOf(func(int, *kgo.Record) {})
		b.must(s.Emit(b.Context(), messages(1, 500)))
		before := b.written()
		if b.must(s.Emit(b.Context(), messages(501, 1000))); b.written()-before > 502 {
			b.Errorf("the next 500 messages took %d offsets", b.written()-before)
		}
		b.wantCommitted(upTo(1000)...)
	})
}

// wantStuck emits 100 messages several times, and checks the error. Only the first try may write them to the topic.
func (b *bed) wantStuck(s *kafka.Sink[int], culprit int, text string) {
	b.Helper()
	var want []string
	if culprit > 0 {
		want = []string{"message " + position(culprit).String()}
	}
	var before int64
	for try := range 6 {
		err := fmt.Sprint(s.Emit(b.Context(), messages(1, 100)))
		if named := regexp.MustCompile(`message [\w-]+/\d+/\d+`).FindAllString(err, -1); !slices.Equal(named, want) || !strings.Contains(err, text) {
			b.Fatalf("try %d: got %s, want %q and %q", try, err, want, text)
		}
		if b.resume(s, 0); try == 0 {
			before = b.written()
		}
	}
	if grown := b.written() - before; grown > 20 {
		b.Errorf("five more tries have taken %d offsets", grown)
	}
}

func TestStuckSinkNamesTheMessageAndWritesNoCopies(t *testing.T) {
	for want, spoil := range map[string]func(*kgo.Record){
		"max.message.bytes":     func(r *kgo.Record) { r.Key = make([]byte, 100_000) },
		"ProducerBatchMaxBytes": func(r *kgo.Record) { r.Key = make([]byte, 2<<20) },
		"partitioning choice":   func(r *kgo.Record) { r.Partition = 7 },
		"sheaf-test-nowhere":    func(r *kgo.Record) { r.Topic = "sheaf-test-nowhere" },
		"the encoder panicked":  func(*kgo.Record) { panic("poison") },
	} {
		onKafka(t, func(b *bed) {
			b.configure("max.message.bytes", "8192")
			s := b.sinkOf(func(n int, r *kgo.Record) {
				if n == 75 {
					spoil(r)
				}
			})
			b.wantStuck(s, 75, want)
			skipped := messages(1, 100)
			skipped.All = slices.Delete(skipped.All, 74, 75)
			b.must(s.Emit(b.Context(), skipped))
			b.wantCommitted(slices.Delete(upTo(100), 74, 75)...)
		})
	}
}

func TestRecordWithoutKeyIsNamed(t *testing.T) {
	onKafka(t, func(b *bed) {
		b.configure("cleanup.policy", "compact")
		if b.fake != nil { // kfake takes such records
			b.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.InvalidRecord, Count: -1, When: func(req kmsg.Request) bool {
				return strings.Contains(string(req.AppendTo(nil)), "keyless")
			}})
		}
		b.wantStuck(b.sinkOf(func(n int, r *kgo.Record) {
			if n == 4 {
				r.Key, r.Value = nil, []byte("keyless")
			}
		}), 4, "check its key")
	})
}

func TestMissingPermissionIsNamed(t *testing.T) {
	for key, want := range map[kmsg.Key]string{kmsg.TxnOffsetCommit: "Read on the topic", kmsg.Produce: "Write on the topic"} {
		onFake(t, func(b *bed) {
			s := b.sinkOf(func(int, *kgo.Record) {})
			fault := b.fake.Fault(kfake.Fault{Keys: []kmsg.Key{key}, Err: kerr.TopicAuthorizationFailed, Count: -1})
			b.wantStuck(s, 0, want)
			fault.Remove()
			b.must(s.Emit(b.Context(), messages(1, 100)))
			b.wantCommitted(upTo(100)...)
		})
	}
}

func TestSinkShowsWhatItWaitsFor(t *testing.T) {
	for want, fault := range map[string]kfake.Fault{
		"transaction.state.log.replication.factor": {Keys: []kmsg.Key{kmsg.FindCoordinator}, Err: kerr.CoordinatorNotAvailable},
		"read the position":                        {Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.UnstableOffsetCommit},
		"min.insync.replicas":                      {Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.NotEnoughReplicas},
		"commit with the position":                 {Keys: []kmsg.Key{kmsg.EndTxn}, Err: kerr.ConcurrentTransactions},
	} {
		onFake(t, func(b *bed) {
			fault.Count = -1
			handle := b.fake.Fault(fault)
			s, out := kafka.NewSink("shop", b.topic, kafka.ToJSON[int](nil), b.opts...), sheaf.NewOutput[int]("out")
			b.Cleanup(s.Close)
			in, err := sheaf.Open(b.Context(), sheaf.Config{}, sheaf.App[int, int, int]{
				Name: "relay", KeyOf: func(int) int { return 0 }, Outputs: []sheaf.Outlet{out.To(s)},
				Update: func(t *sheaf.Turn, _ *int, n int) error { out.Emit(t, n); return nil },
			})
			b.must(err)
			b.Cleanup(func() { _ = in.Close(context.Background()) })
			p, err := in.Producer(b.Context(), "p")
			b.must(err)
			_, err = p.Send(b.Context(), 1)
			b.must(err)
			a := &adder{bed: b, in: in}
			a.awaitProblemSoon(want)
			handle.Remove()
			b.await("the message", func() bool { return in.Status().Outputs[0].Messages == 1 })
			a.awaitHealth()
		})
	}
}

func TestSinkWaitsForTheFirstCoordinatorOfGroups(t *testing.T) {
	onFake(t, func(b *bed) {
		b.fake.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.FindCoordinator}, Group: b.topic + ".out", Err: kerr.CoordinatorNotAvailable, Count: 3})
		b.must(b.sink(0).Emit(b.Context(), messages(1, 1)))
		b.wantCommitted(1)
	})
}
