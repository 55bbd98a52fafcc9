package kafka

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// unpackBytes is how much a reader decompresses at once, beside the batch that crosses this limit.
const unpackBytes = 1 << 20

// packed holds batches of records as the broker sent them. Kafka's limits count compressed bytes, so they are unpacked a few at a time.
type packed struct {
	partition partition
	batches   []byte
	aborted   []kmsg.FetchResponseTopicPartitionAbortedTransaction // transactions whose marker is not unpacked yet
	from, to  int64                                                // offsets of the first record that is left, and after the last
}

// newPacked takes the complete batches of an answer to a fetch from an offset.
func newPacked(p partition, said *kmsg.FetchResponseTopicPartition, from int64) packed {
	to, rest := from, said.RecordBatches
	for size, next := firstBatch(rest); size > 0; size, next = firstBatch(rest) {
		to, rest = max(to, next), rest[size:]
	}
	return packed{p, said.RecordBatches[:len(said.RecordBatches)-len(rest)], said.AbortedTransactions, from, to}
}

// firstBatch returns the size of the first batch, and the offset after it. The size is 0 if the batch is incomplete.
func firstBatch(b []byte) (size int, next int64) {
	const lengthAt, lengthEnd, magicAt, deltaAt, deltaEnd = 8, 12, 16, 23, 27
	if len(b) < deltaAt {
		return 0, 0
	}
	length := int64(binary.BigEndian.Uint32(b[lengthAt:])) + lengthEnd
	if length < deltaAt || length > int64(len(b)) {
		return 0, 0
	}
	last := int64(binary.BigEndian.Uint64(b)) // in the formats before 2; from 2 on, this is the first offset
	if b[magicAt] >= 2 && length >= deltaEnd {
		last += int64(binary.BigEndian.Uint32(b[deltaAt:]))
	}
	return int(length), last + 1
}

func (p *packed) left() bool { return p.from < p.to }

// unpack returns the next committed records, which may be none.
func (p *packed) unpack(ctx context.Context, d kgo.Decompressor) ([]*kgo.Record, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	opts := kgo.ProcessFetchPartitionOpts{
		Offset: p.from, IsolationLevel: kgo.ReadCommitted(), KeepControlRecords: true, Topic: p.partition.topic, Partition: p.partition.number,
	}
	said := kmsg.FetchResponseTopicPartition{Partition: p.partition.number, RecordBatches: p.batches, AbortedTransactions: p.aborted}
	got, next := kgo.ProcessFetchPartition(opts, &said, &budget{d, unpackBytes}, nil)
	if got.Err != nil && !errors.Is(got.Err, errBudget) {
		if next = p.from; len(got.Records) > 0 {
			next = got.Records[len(got.Records)-1].Offset + 1 // the next call begins with the damage
		}
	}
	if next <= p.from {
		if errors.Is(got.Err, kgo.ErrMaxDecompress) {
			return nil, fmt.Errorf("raise kgo.MaxDecompressBatchBytes for the batch at offset %d: %w", p.from, got.Err)
		}
		return nil, fmt.Errorf("the batch at offset %d is damaged: make another replica the leader: %w", p.from, cmp.Or(got.Err, errIncomplete))
	}
	p.from = next
	for size, after := firstBatch(p.batches); size > 0 && after <= next; size, after = firstBatch(p.batches) {
		p.batches = p.batches[size:]
	}
	return p.withoutMarkers(got.Records), nil
}

// withoutMarkers removes the markers of transactions, and forgets the aborted transactions that they end. Otherwise the next call would
// discard the later transactions of their producers too.
func (p *packed) withoutMarkers(records []*kgo.Record) []*kgo.Record {
	ended := map[int64]int64{} // offset of each producer's last abort marker
	records = slices.DeleteFunc(records, func(r *kgo.Record) bool {
		if r.Attrs.IsControl() && len(r.Key) >= 4 && binary.BigEndian.Uint16(r.Key[2:]) == uint16(kmsg.ControlRecordKeyTypeAbort) {
			ended[r.ProducerID] = r.Offset
		}
		return r.Attrs.IsControl()
	})
	p.aborted = slices.DeleteFunc(p.aborted, func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
		marker, has := ended[t.ProducerID]
		return has && t.FirstOffset <= marker
	})
	return records
}

var (
	errBudget     = errors.New("enough is unpacked")
	errIncomplete = errors.New("it has fewer records than its header says")
)

// budget is a decompressor that refuses further batches once it has returned some bytes. The client then returns the records so far.
type budget struct {
	kgo.Decompressor
	left int
}

func (b *budget) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if b.left <= 0 {
		return nil, errBudget
	}
	out, err := b.Decompressor.Decompress(src, codec)
	b.left -= len(out)
	return out, err
}
