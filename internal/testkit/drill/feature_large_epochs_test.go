package drill_test

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// smallRecord is more than a record of three members has, unless it is as on a bucket.
const smallRecord = 3*layout.MaxCarried + 64<<10

// hasBallast reports whether the epochs of the stream are as large as on a bucket.
func (c *cluster) hasBallast() bool { return c.shape == static }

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

// awaitLargeRecord waits until a record carries such an epoch.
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
