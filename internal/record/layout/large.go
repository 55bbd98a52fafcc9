package layout

import (
	"context"
	"time"
)

// LargeEpochs is the level from which a record may carry [MaxCarriedLarge], and claims the next
// number even if its segments are in objects of their own.
const LargeEpochs = Level10

// MaxCarriedLarge takes the place of [MaxCarried] and [MaxCarriedInAll] on a bucket, from that level on.
const MaxCarriedLarge = 4 << 20

// LargestCarried returns the size of the largest segment that a record of a format may carry.
func LargestCarried(format uint32) int64 {
	if format >= LargeEpochs {
		return MaxCarriedLarge
	}
	return MaxCarried
}

type createTimeKey struct{}

// TimingCreate returns the context for appending a record, and the place where the ledger then notes
// how long the create alone has taken.
func TimingCreate(ctx context.Context) (context.Context, *time.Duration) {
	took := new(time.Duration)
	return context.WithValue(ctx, createTimeKey{}, took), took
}

// NoteCreate notes that time, if the context is from [TimingCreate].
func NoteCreate(ctx context.Context, took time.Duration) {
	if place, asked := ctx.Value(createTimeKey{}).(*time.Duration); asked {
		*place = took
	}
}
