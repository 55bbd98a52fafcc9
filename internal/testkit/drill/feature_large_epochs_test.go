package drill_test

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// smallRecord is more than a record of three members has below level 10.
const smallRecord = 3*layout.MaxCarried + 64<<10

// hasBallast reports whether the epochs of the stream exceed the shares of the old release.
func (c *cluster) hasBallast() bool { return c.shape == static && c.oldLevel == layout.Level9 }

// largestOfStream returns the size of the largest file in the stream's store whose key has a pattern.
func (c *cluster) largestOfStream(pattern string) (size int64) {
	files, err := filepath.Glob(filepath.Join(c.stores[stream], pattern))
	must(c.t, err)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil { // or it was collected meanwhile
			size = max(size, info.Size())
		}
	}
	return size
}

// wantSmallRecords checks that large segments are still objects of their own.
func (c *cluster) wantSmallRecords() {
	if !c.hasBallast() {
		return
	}
	segment, record := c.largestOfStream(layout.Segment+"*/*"), c.largestOfStream(layout.Ledger+"0*")
	if segment <= layout.MaxCarried || record > smallRecord {
		c.t.Fatalf("at level %d: a segment of %d bytes and a record of %d, want only the segment to be large",
			c.level, segment, record)
	}
	c.t.Logf("held: segments of up to %d bytes, records of up to %d", segment, record)
}

// awaitLargeRecord waits until a record carries them.
func (c *cluster) awaitLargeRecord() {
	if !c.hasBallast() {
		return
	}
	c.await("a large record", func() error {
		if size := c.largestOfStream(layout.Ledger + "0*"); size <= smallRecord {
			return fmt.Errorf("the largest has %d bytes", size)
		}
		return nil
	})
}
