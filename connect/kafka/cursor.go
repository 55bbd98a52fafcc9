package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// piece is what one fetch has brought for a partition.
type piece struct {
	records  []*kgo.Record
	next     int64     // offset behind the records, and behind the markers and aborted records that follow them
	end      int64     // the high watermark
	caughtUp time.Time // at this time the partition ended at or before next; may be zero
	err      error
}

// cursor is the place of a reader in its partition. The reader uses only pieces; the rest belongs to the fetcher.
type cursor struct {
	partition partition
	pieces    chan piece // holds one; while it is full, the partition is not fetched
	next      int64
	answered  bool
	told      time.Time // when the newest piece was fetched
	goal      watermark // the oldest that is not reached; zero if there is none
	confirmed time.Time // the newest caughtUp
}

// watermark says that a partition had no record from an offset on at some time.
type watermark struct {
	offset int64
	at     time.Time
}

// take passes on the answer to a fetch that was sent at some time, unless it is an error.
func (c *cursor) take(said *kmsg.FetchResponseTopicPartition, asked time.Time, d kgo.Decompressor) error {
	opts := kgo.ProcessFetchPartitionOpts{Offset: c.next, IsolationLevel: kgo.ReadCommitted(), Topic: c.partition.topic, Partition: c.partition.number}
	got, next := kgo.ProcessFetchPartition(opts, said, d, nil)
	if got.Err != nil {
		if len(got.Records) == 0 {
			return got.Err
		}
		next = got.Records[len(got.Records)-1].Offset + 1 // the next fetch begins with the damage
	}
	p := piece{records: got.Records, next: next, end: got.HighWatermark, caughtUp: c.reach(next, watermark{got.HighWatermark, asked})}
	if next > c.next || !p.caughtUp.IsZero() || asked.Sub(c.told) >= lookEvery {
		c.next, c.answered, c.told = next, true, asked
		c.pieces <- p
	}
	return nil
}

// reach returns, about once a second, a time at which the partition ended before an offset; otherwise zero.
//
// The end is the high watermark, not the last stable offset: committed records may wait behind an open transaction. Where transactions
// always overlap, a reader never gets to the newest watermark, so an older one is kept as the goal.
func (c *cursor) reach(next int64, now watermark) time.Time {
	if next > now.offset { // a new leader that does not know the end yet
		return time.Time{}
	}
	if next == now.offset || c.goal.at.IsZero() {
		c.goal = now
	}
	if next < c.goal.offset {
		return time.Time{}
	}
	reached := c.goal.at
	if c.goal = now; reached.Sub(c.confirmed) < lookEvery {
		return time.Time{}
	}
	c.confirmed = reached
	return reached
}
