//go:build slow

package systemtest_test

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/tables/cold"
)

// openSegments returns the file of each descriptor of a segment of a store, sorted.
func openSegments(t *testing.T, dir string) (files []string) {
	for _, fd := range valueOf(filepath.Glob("/proc/self/fd/*"))(t) {
		if target, _ := os.Readlink(fd); strings.HasPrefix(target, filepath.Join(dir, "segment")) {
			files = append(files, target)
		}
	}
	slices.Sort(files)
	return files
}

func TestTablesOfALocalStoreShareABoundedNumberOfFiles(t *testing.T) {
	t.Parallel()
	for _, most := range []int{0, 2} {
		dir, cfg, want := t.TempDir(), small(), map[string]int64{}
		cfg.State = backend.Local(dir)
		cfg.State.VnodeCapacity, cfg.State.Memory, cfg.State.CacheDir = 32, littleMemory, t.TempDir()
		ctx := storehook.WithTables(t.Context(), storehook.Tables{Tuning: cold.Tuning{Files: most}})
		in := valueOf(sheaf.Open(ctx, cfg, tallies()))(t)
		p := producer(t, in, "p")
		for _, keys := range []int{manyKeys, 1000, 300} {
			valueOf(p.SendBatch(t.Context(), oneEach(want, 0, keys)))(t)
			flush(t, p)
		}
		wantTallies(t, "on a disk", live(t, in), want)
		open := openSegments(t, dir)
		distinct := len(slices.Compact(slices.Clone(open)))
		if distinct == 0 || len(open) > distinct+1 || distinct > cmp.Or(most, 32)+1 { // the collector may read one
			t.Errorf("with at most %d files: %d descriptors of %d segments are open", most, len(open), distinct)
		}
		if got := in.Status().Tables; got.StoreReads != 0 {
			t.Errorf("with at most %d files: %+v", most, got)
		}
		closeAll(t, in)
		if open := openSegments(t, dir); len(open) > 0 {
			t.Errorf("%v are left open", open)
		}
	}
}
