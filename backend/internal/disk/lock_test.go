package disk_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/gofrs/flock"

	"github.com/sheaf-go/sheaf/backend/internal/disk"
)

// TestLockOfARemovedFileIsNone: another process removes the file after it was opened and before it is locked.
func TestLockOfARemovedFileIsNone(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a.lock")
	tries := 0
	lock, locked, err := disk.LockFile(path, func(l *flock.Flock) (bool, error) {
		locked, err := l.TryLock()
		if tries++; tries == 1 {
			_ = os.Remove(path)
		}
		return locked, err
	})
	if err != nil || !locked {
		t.Fatalf("got %v, %v, want a lock", locked, err)
	}
	defer lock.Close()
	next := flock.New(path)
	defer next.Close()
	if locked, err := next.TryLock(); err != nil || locked {
		t.Errorf("the next process: got %v, %v, want that the file is locked", locked, err)
	}
}
