package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
)

func position(n int) sheaf.MessagePosition {
	if n == 0 {
		return sheaf.MessagePosition{}
	}
	return sheaf.MessagePosition{Store: uuid.UUID{1}, Epoch: 1, N: uint64(n)}
}

// messages returns some numbers, each at its own position.
func messages(first, last int) sheaf.Messages[int] {
	m := sheaf.Messages[int]{Output: "out", After: position(first - 1)}
	for n := first; n <= last; n++ {
		m.All = append(m.All, sheaf.Message[int]{Position: position(n), Value: n})
	}
	return m
}

const tooLarge = 9 // the message that Kafka refuses

// sink returns a sink to partition 0 that has resumed at a position.
func (b *bed) sink(at int) *kafka.Sink[int] {
	b.Helper()
	s := kafka.NewSink(b.topic, b.topic, kafka.ToJSON(func(n int) string {
		if n == tooLarge {
			return strings.Repeat("k", 2<<20)
		}
		return "k"
	}), append(b.opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	b.Cleanup(s.Close)
	b.resume(s, at)
	return s
}

func (b *bed) resume(s *kafka.Sink[int], want int) {
	b.Helper()
	if got, err := s.Resume(b.Context(), "out"); err != nil || got != position(want) {
		b.Fatalf("resumed at %q, %v; want %q", got, err, position(want))
	}
}

func (b *bed) wantCommitted(want ...int) {
	b.Helper()
	b.wantCommittedWith(kafka.Config{}, want...)
}

func (b *bed) wantCommittedWith(c kafka.Config, want ...int) {
	b.Helper()
	if h := b.listen(b.reader(c), 2*time.Second); !slices.Equal(h.events, want) {
		b.Errorf("the topic has %v, want %v", h, want)
	}
}

func TestSecondWriterFencesTheFirst(t *testing.T) {
	onKafka(t, func(b *bed) {
		first := b.sink(0)
		b.must(first.Emit(b.Context(), messages(1, 2)))
		second := b.sink(2)
		for _, want := range []string{"another writer has taken over", "call Resume"} {
			if err := first.Emit(b.Context(), messages(3, 4)); err == nil || !strings.Contains(err.Error(), want) {
				b.Errorf("the fenced writer got %v, want %q", err, want)
			}
		}
		if at, err := first.Resume(b.Context(), "other"); err != nil || at != position(0) {
			b.Errorf("another output resumed at %q, %v; want no position", at, err)
		}
		b.must(second.Emit(b.Context(), messages(3, 3)))
		b.resume(first, 3)
		if first.Emit(b.Context(), messages(3, 4)) == nil {
			b.Error("the sink took messages that do not follow its position")
		}
		b.wantCommitted(1, 2, 3)
	})
}

func TestRefusedMessageIsNamedAndNothingCommitted(t *testing.T) {
	onKafka(t, func(b *bed) {
		s := b.sink(0)
		if err := s.Emit(b.Context(), messages(1, 10)); !errors.Is(err, kerr.MessageTooLarge) || !strings.Contains(err.Error(), position(tooLarge).String()) {
			b.Errorf("got %v, want that message %d is too large", err, tooLarge)
		}
		b.resume(s, 0)
		b.must(s.Emit(b.Context(), messages(1, 2)))
		b.wantCommitted(1, 2)
	})
}

func TestSinkGivesUpAnUnansweredRequest(t *testing.T) {
	for _, key := range []kmsg.Key{kmsg.Produce, kmsg.AddOffsetsToTxn, kmsg.TxnOffsetCommit, kmsg.EndTxn} {
		onFake(t, func(b *bed) {
			s := b.sink(0)
			b.must(s.Emit(b.Context(), messages(1, 1)))
			b.fake.ControlKey(int16(key), func(kmsg.Request) (kmsg.Response, error, bool) { return nil, nil, true })
			ctx, cancel := context.WithTimeout(b.Context(), time.Second)
			defer cancel()
			if began := time.Now(); s.Emit(ctx, messages(2, 3)) == nil || time.Since(began) > 3*time.Second {
				b.Errorf("%s: Emit returned after %v, want an error at the end of its context", key.Name(), time.Since(began))
			}
			b.resume(s, 1)
			b.must(s.Emit(b.Context(), messages(2, 3)))
			b.wantCommitted(1, 2, 3)
		})
	}
}

func TestSinkOutlastsItsBroker(t *testing.T) {
	onFake(t, func(b *bed) {
		s := b.sink(0)
		b.must(s.Emit(b.Context(), messages(1, 1)))
		if b.fake.Close(); s.Emit(b.Context(), messages(2, 2)) == nil {
			b.Error("Emit succeeded without a broker")
		}
		b.start()
		b.resume(s, 1)
		b.must(s.Emit(b.Context(), messages(2, 2)))
		b.wantCommitted(1, 2)
	}, kfake.DataDir(t.TempDir()))
}

func TestOnlyTheNewestWriterRenewsThePosition(t *testing.T) {
	onFake(t, func(b *bed) {
		b.must(b.sink(0).Emit(b.Context(), messages(1, 1)))
		s := b.sink(1)
		b.must(s.Emit(b.Context(), messages(2, 2)))
		var commits atomic.Int32
		b.fake.ControlKey(int16(kmsg.EndTxn), func(kmsg.Request) (kmsg.Response, error, bool) { commits.Add(1); return nil, nil, false })
		if <-time.After(90 * time.Minute); commits.Load() != 2 {
			b.Errorf("got %d commits in 90 idle minutes, want 2", commits.Load())
		}
		b.must(s.Emit(b.Context(), messages(3, 3)))
		<-time.After(time.Hour)
		b.resume(s, 3)
	})
}

func TestPositionCanBeSet(t *testing.T) {
	onKafka(t, func(b *bed) {
		s := b.sink(0)
		b.must(b.sink(0).SetPosition(b.Context(), "out", position(5)))
		b.resume(s, 5)
	})
}

func TestSinkSaysSoonWhatIsGone(t *testing.T) {
	for want, remove := range map[string]func(*bed){"ask the brokers": func(b *bed) { b.fake.Close() }, "UNKNOWN_TOPIC": (*bed).deleteTopic} {
		onFake(t, func(b *bed) {
			s := b.sink(0)
			b.must(s.Emit(b.Context(), messages(1, 2)))
			remove(b)
			synctest.Wait() // the fake closes its connections in the background
			began := time.Now()
			if err := s.Emit(b.Context(), messages(3, 4)); err == nil || !strings.Contains(err.Error(), want) || time.Since(began) > 10*time.Second {
				b.Errorf("got %v after %v, want %q within ten seconds", err, time.Since(began), want)
			}
		})
	}
}

func TestEachRecordNamesItsOwnPosition(t *testing.T) {
	onKafka(t, func(b *bed) {
		shared := append(make([]kgo.RecordHeader, 0, 8), kgo.RecordHeader{Key: kafka.PositionHeader, Value: []byte("of another app")}, kgo.RecordHeader{Key: "trace"})
		s := kafka.NewSink(b.topic, b.topic, func(int) (*kgo.Record, error) { return &kgo.Record{Value: []byte("1"), Headers: shared}, nil },
			append(b.opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		b.Cleanup(s.Close)
		b.resume(s, 0)
		b.must(s.Emit(b.Context(), messages(1, 2)))
		consumer, err := kgo.NewClient(append(b.opts, kgo.ConsumeTopics(b.topic))...)
		b.must(err)
		defer consumer.Close()
		var got []string
		for len(got) < 2 {
			fetched := consumer.PollFetches(b.Context())
			b.must(fetched.Err())
			fetched.EachRecord(func(r *kgo.Record) { got = append(got, fmt.Sprintf("%s", r.Headers)) })
		}
		for i, headers := range got {
			if want := fmt.Sprintf("[{trace } {Sheaf-Position %v}]", position(i+1)); headers != want {
				b.Errorf("record %d has the headers %s, want %s", i, headers, want)
			}
		}
	})
}

// The brokers have taken the first messages of such a call when the later ones are encoded.
func TestLargeCallIsCommittedWholeOrNotAtAll(t *testing.T) {
	onKafka(t, func(b *bed) {
		const first, last = tooLarge + 1, 7000
		broken := true
		s := kafka.NewSink(b.topic, b.topic, func(n int) (*kgo.Record, error) {
			if n == last && broken {
				return nil, errors.New("no schema")
			}
			return kgo.StringRecord(fmt.Sprint(n)), nil
		}, append(b.opts, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		b.Cleanup(s.Close)
		large := messages(first, last)
		large.After = position(0)
		b.resume(s, 0)
		if err := s.Emit(b.Context(), large); err == nil || !strings.Contains(err.Error(), position(last).String()+": no schema") {
			b.Errorf("got %v, want the encoder's error with its message", err)
		}
		broken = false
		b.resume(s, 0)
		b.must(s.Emit(b.Context(), large))
		b.must(s.Emit(b.Context(), messages(last+1, 2*last)))
		consumer, err := kgo.NewClient(append(b.opts, kgo.ConsumeTopics(b.topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
		b.must(err)
		defer consumer.Close()
		for n := first; n <= 2*last; {
			fetched := consumer.PollFetches(b.Context())
			b.must(fetched.Err())
			for _, r := range fetched.Records() {
				if got, want := fmt.Sprintf("%s %s", r.Value, r.Headers), fmt.Sprintf("%d [{Sheaf-Position %v}]", n, position(n)); got != want {
					b.Fatalf("got the record %s, want %s", got, want)
				}
				n++
			}
		}
	})
}
