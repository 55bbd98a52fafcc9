package kafka_test

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
)

func (b *bed) runDecoder(decode func(*kgo.Record) (int, error)) *adder {
	topics, err := kafka.Open(b.Context(), kafka.Config{Client: b.opts, Topics: []string{b.topic}}, decode)
	b.must(err)
	b.Cleanup(topics.Close)
	a := b.unfed("")
	go func() { a.fed <- topics.Feed(b.Context(), a.in) }()
	return a
}

func TestDecoderMayAskToBeTriedAgain(t *testing.T) {
	onFake(t, func(b *bed) {
		b.produce(0, "1", "2", "4")
		var back atomic.Bool
		a := b.runDecoder(func(r *kgo.Record) (int, error) {
			if r.Offset == 1 && !back.Load() {
				return 0, fmt.Errorf("the registry is down: %w", sheaf.ErrTryAgain)
			}
			return kafka.FromJSON[int](r)
		})
		a.awaitProblemSoon("the registry is down")
		back.Store(true)
		a.awaitSum(7)
	})
}

func TestHangingDecoderIsAProblemAndSeesTheEnd(t *testing.T) {
	onFake(t, func(b *bed) {
		b.produce(0, "1")
		a := b.runDecoder(func(r *kgo.Record) (int, error) { <-r.Context.Done(); return 0, r.Context.Err() })
		a.awaitProblemSoon("decoder of kafka.Open is slow")
		if a.stop(); len(a.dead) > 0 {
			b.Errorf("got the dead letter %v", <-a.dead)
		}
	})
}

func TestDeadLetterHasTheWholeRecord(t *testing.T) {
	onKafka(t, func(b *bed) {
		record := &kgo.Record{Topic: b.topic, Key: []byte("k"), Value: []byte("v1:x"), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte("w")}}}
		b.must(b.admin.ProduceSync(b.Context(), record).FirstErr())
		a := b.runDecoder(func(r *kgo.Record) (int, error) {
			r.Value, r.Headers = r.Value[3:], slices.Delete(r.Headers, 0, 1)
			return kafka.FromJSON[int](r)
		})
		got, _ := errors.AsType[*sheaf.UndecodableError]((<-a.dead).Err)
		if string(got.Data) != "v1:x" || string(got.Key) != "k" || !reflect.DeepEqual(got.Headers, []sheaf.Header{{Name: "h", Value: []byte("w")}}) {
			b.Errorf("got %+v, want the value, key and header", *got)
		}
	})
}

// counting is a decompressor that counts its bytes.
type counting struct{ bytes *atomic.Int64 }

func (c counting) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	out, err := kgo.DefaultDecompressor().Decompress(src, codec)
	c.bytes.Add(int64(len(out)))
	return out, err
}

func padded(n int) string { return strconv.Itoa(n) + strings.Repeat(" ", 600_000) }

func TestFetchIsUnpackedInSteps(t *testing.T) {
	onKafka(t, func(b *bed) {
		writer := b.client(kgo.TransactionalID(b.topic), kgo.ProducerBatchCompression(kgo.GzipCompression()))
		var want []int
		for n := 0; n < 24; n += 3 { // one producer aborts and commits in turn, across the steps
			b.must(writer.BeginTransaction())
			b.produceBy(writer, 0, []string{padded(n), padded(n + 1), padded(n + 2)})
			if b.must(writer.EndTransaction(b.Context(), n%2 == 0)); n%2 == 0 {
				want = append(want, n, n+1, n+2)
			}
		}
		var unpacked atomic.Int64
		r, first := b.reader(kafka.Config{Client: []kgo.Opt{kgo.WithDecompressor(counting{&unpacked})}}), make([]int, 100)
		n, err := r.Read(b.Context(), first, make([]uint64, 100))
		if b.must(err); unpacked.Load() > 2<<20 {
			b.Errorf("unpacked %d bytes for the first read, want at most 2 MiB", unpacked.Load())
		}
		if got := slices.Concat(first[:n], b.listen(r, 2*time.Second).events); !slices.Equal(got, want) {
			b.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestBatchAboveTheLimitNamesTheOption(t *testing.T) {
	onFake(t, func(b *bed) {
		b.produce(0, "1", padded(2)+strings.Repeat(" ", 300_000))
		a := b.run("", kafka.Config{Client: []kgo.Opt{kgo.MaxDecompressBatchBytes(800_000)}})
		a.awaitSum(1)
		a.awaitProblemSoon("raise kgo.MaxDecompressBatchBytes")
	})
}
