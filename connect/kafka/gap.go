package kafka

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// A fetch before the end of a partition brings nothing in two cases, and the answers look the same:
// compaction has removed the last offsets, or the records are in tiered storage and come too slowly.
// So the reader asks the leader which it is. Even then the position stays before the gap, and fetches
// begin there: a wrong answer can make records late, but cannot lose them.

// gap is a range of offsets for which a broker has sent no records, although it had the time.
type gap struct {
	from, to int64 // the first offset, and the one after the last
}

// isEmpty reports whether the leader of a partition confirms that a gap has no records.
func (b *brokers) isEmpty(ctx context.Context, p partition, g gap) bool {
	local, version, err := b.listOffset(ctx, p, earliestLocal, readCommitted)
	if err != nil && !errors.Is(err, kerr.UnsupportedVersion) {
		return false
	}
	if err == nil && version >= earliestLocalSince && local >= 0 {
		return local <= g.from // a broker does not withhold what is on its own disk
	}
	// This broker does not say what is local, but it can confirm that it has no record at all.
	first, err := b.offset(ctx, p, 0, readCommitted)
	return err == nil && first < 0
}
