package kafka_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/connect/kafka"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
)

func TestJSONIsReadAsInFiles(t *testing.T) {
	type sale struct {
		ShopID string
		Cents  int
	}
	const text = `{"shop_id":"Oslo","cents":"500"}`
	if got, err := kafka.FromJSON[sale](kgo.StringRecord(text)); err != nil || got != (sale{"Oslo", 500}) {
		t.Errorf("%s: got %+v and %v, want Oslo and 500", text, got, err)
	}
}

func firstPartition[E any](b *bed, start kafka.Start, decode func(*kgo.Record) (E, error)) sheaf.Source[E] {
	topics, err := kafka.Open(b.Context(), kafka.Config{Client: b.opts, Topics: []string{b.topic}, Start: start}, decode)
	b.must(err)
	b.Cleanup(topics.Close)
	return topics.Sources()[b.topic+"/0"]
}

func TestOnlyTheFirstRecordIsAHeader(t *testing.T) {
	onFake(t, func(b *bed) {
		decode := kafka.FromJSON[connecttest.Sale]
		b.produce(0, connecttest.Misnamed, connecttest.Misnamed)
		fromOldest := firstPartition(b, kafka.Start{}, decode)
		connecttest.WantHeader(b.T, fromOldest)

		fromNewest := firstPartition(b, kafka.StartAtNewest(), decode)
		b.produce(0, connecttest.Misnamed, connecttest.Misnamed)
		connecttest.WantHeader(b.T, fromNewest)

		b.deleteBefore(2)
		connecttest.WantHeader(b.T, fromOldest)
	})
}

func TestEventMayKeepTheBytesOfItsRecord(t *testing.T) {
	for _, codec := range []kgo.CompressionCodec{kgo.NoCompression(), kgo.Lz4Compression(), kgo.GzipCompression()} {
		onFake(t, func(b *bed) {
			producer := b.client(kgo.ProducerBatchCompression(codec))
			for _, value := range connecttest.LongRecords() {
				b.produceBy(producer, 0, []string{value})
			}
			decode := func(r *kgo.Record) ([]byte, error) { return r.Value, nil }
			connecttest.WantFresh(b.T, firstPartition(b, kafka.Start{}, decode))
		})
	}
}
