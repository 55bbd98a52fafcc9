package drill_test

import (
	"fmt"
	"maps"
	"slices"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// compareStream waits until each window that the log has closed is emitted at exactly one position.
func (c *cluster) compareStream(_ drill.States, events int64) {
	type window struct{ key, number int64 }
	sums := map[window]int64{}
	for i := range events - events%drill.WindowSize {
		sums[window{i % drill.StreamKeys, i / drill.WindowSize}] += i
	}
	want := slices.Sorted(maps.Values(sums))
	c.await("the windows", func() error {
		if got := c.sortedOutput(drill.Sums); !slices.Equal(got, want) {
			return fmt.Errorf("got the sums %v, want %v", got, want)
		}
		return nil
	})
	c.t.Logf("exact: %d windows", len(want))
}
