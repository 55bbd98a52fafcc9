package disk_test

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"syscall"
	"testing"

	"gocloud.dev/gcerrors"

	"github.com/sheaf-go/sheaf/backend/internal/disk"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// A segment that is written in its place is acknowledged only after its bytes and every name above it are synced, and so is the record in the
// file that was made ahead. A failed sync leaves nothing.
func TestSegmentInPlaceIsDurable(t *testing.T) {
	t.Parallel()
	const key = "segment/7/a"
	root, steps := t.TempDir(), disk.OS()
	var mu sync.Mutex // guards synced and fails
	var synced []string
	fails := true
	note := func(path string) error {
		mu.Lock()
		defer mu.Unlock()
		if synced = append(synced, path); fails && path == filepath.Join(root, key) {
			fails = false
			return syscall.EIO
		}
		return nil
	}
	steps.SyncDir = note
	steps.Sync = func(f *os.File) error {
		if info, err := f.Stat(); err != nil || info.Size() == 0 {
			return err
		}
		return note(f.Name())
	}
	objects, ctx := bucket{openDriver(t, root, steps)}, layout.Unnamed(t.Context(), key)
	if err := objects.Create(ctx, key, []byte("lost")); err == nil {
		t.Fatal("a create succeeded although its sync failed")
	}
	if _, err := objects.ReadAll(ctx, key); gcerrors.Code(err) != gcerrors.NotFound {
		t.Errorf("after the failed sync: got %v, want NotFound", err)
	}
	synced = nil
	if err := objects.Create(ctx, key, []byte("whole")); err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{key, "segment/7", "segment", "."} {
		if !slices.Contains(synced, filepath.Join(root, path)) {
			t.Errorf("%s was not synced, only %v", path, synced)
		}
	}
	synced = nil
	if err := objects.Create(ctx, "ledger/1", []byte("record")); err != nil {
		t.Fatal(err)
	}
	if len(synced) < 2 || filepath.Base(filepath.Dir(filepath.Dir(synced[0]))) != "tmp" || !slices.Contains(synced, filepath.Join(root, "ledger")) {
		t.Errorf("for the record these were synced: %v", synced)
	}
	if err := objects.Create(ctx, "ledger/1", []byte("another")); gcerrors.Code(err) != gcerrors.FailedPrecondition {
		t.Errorf("another record of that number: got %v, want FailedPrecondition", err)
	}
}
