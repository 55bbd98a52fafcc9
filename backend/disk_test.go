package backend_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"gocloud.dev/blob"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/backend/internal/disk"
)

// fileObjects opens the objects of Sheaf on the file driver.
func fileObjects(t *testing.T, root string, steps disk.Steps) backend.Objects {
	t.Helper()
	d, err := disk.Open(root, disk.Options{Steps: &steps})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	return backend.NewStore(blob.NewBucket(d)).Objects()
}

// TestCreateTellsWhatItCannotTell fails each step. The outcome is certain before the name exists, and unknown after
// that.
func TestCreateTellsWhatItCannotTell(t *testing.T) {
	real := disk.OS()
	for _, c := range []struct {
		name    string
		disk    disk.Steps
		unknown bool
		landed  bool
		is      error
	}{
		{name: "sync fails", disk: disk.Steps{Sync: func(*os.File) error { return syscall.EIO }}, is: syscall.EIO},
		{name: "sync finds the disk full", disk: disk.Steps{Sync: func(*os.File) error { return errFull() }}, is: backend.ErrFull},
		{name: "link finds the disk full", disk: disk.Steps{Link: func(string, string) error { return errFull() }}, is: backend.ErrFull},
		{name: "no hard links", disk: disk.Steps{Link: func(string, string) error { return syscall.EPERM }}, is: os.ErrPermission},
		{name: "link gets no answer", disk: disk.Steps{Link: func(string, string) error { return syscall.EIO }}, unknown: true, is: syscall.EIO},
		{name: "link's answer is lost", disk: disk.Steps{Link: func(temp, final string) error {
			return errors.Join(real.Link(temp, final), real.Link(temp, final))
		}}, landed: true},
		{name: "flush after the link fails", disk: disk.Steps{SyncName: func(string) error { return syscall.EIO }}, unknown: true, landed: true, is: syscall.EIO},
		{name: "no directory sync", disk: disk.Steps{SyncDir: func(string) error { return syscall.ENOTSUP }}, unknown: true, landed: true, is: syscall.ENOTSUP},
		{name: "directory sync fails", disk: disk.Steps{SyncDir: func(string) error { return syscall.EIO }}, unknown: true, landed: true, is: syscall.EIO},
	} {
		t.Run(c.name, func(t *testing.T) {
			root := t.TempDir()
			objects := fileObjects(t, root, completed(c.disk))
			err := objects.Create(t.Context(), "a", []byte("x"))
			if !errors.Is(err, c.is) || errors.Is(err, backend.ErrUnknown) != c.unknown || errors.Is(err, backend.ErrExists) {
				t.Errorf("create: got %v, want %v, unknown %t", err, c.is, c.unknown)
			}
			if _, err := objects.Get(t.Context(), "a", backend.Range{}); (err == nil) != c.landed {
				t.Errorf("get after it: got %v, want landed %t", err, c.landed)
			}
			wantNoTemp(t, root)
		})
	}
}

func errFull() error { return &os.PathError{Op: "write", Path: "x", Err: syscall.ENOSPC} }

// completed replaces missing steps by the real ones.
func completed(d disk.Steps) disk.Steps {
	real := disk.OS()
	d.Mkdir = real.Mkdir
	if d.Sync == nil {
		d.Sync = real.Sync
	}
	if d.Link == nil {
		d.Link = real.Link
	}
	if d.Rename == nil {
		d.Rename = real.Rename
	}
	if d.SyncName == nil {
		d.SyncName = real.SyncName
	}
	if d.SyncDir == nil {
		d.SyncDir = real.SyncDir
	}
	return d
}

// wantNoTemp checks that no unfinished file is left.
func wantNoTemp(t *testing.T, root string) {
	t.Helper()
	left, err := filepath.Glob(filepath.Join(root, ".sheaf", "tmp", "*", "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range left {
		if filepath.Base(path) != "lock" {
			t.Errorf("unfinished file %s is left", path)
		}
	}
}

// TestDeletesRefuseNoCreate: unlike a server, the file driver never refuses a create while deletes empty its directory.
func TestDeletesRefuseNoCreate(t *testing.T) {
	t.Parallel()
	objects := backendtest.Open(t, backend.Local(filepath.Join(t.TempDir(), "store"))).Objects()
	var wg sync.WaitGroup
	for i := range 8 {
		wg.Go(func() {
			for n := range 100 {
				key := fmt.Sprintf("segment/7/deep/%d-%d", i, n)
				if err := objects.Create(t.Context(), key, []byte(key)); err != nil {
					t.Errorf("create %s: %v", key, err)
				}
				if err := objects.Delete(t.Context(), key); err != nil {
					t.Errorf("delete %s: %v", key, err)
				}
			}
		})
	}
	wg.Wait()
}

// TestKeyThatIsADirectoryIsRefused: a create that can never succeed must not look like a lost race.
func TestKeyThatIsADirectoryIsRefused(t *testing.T) {
	objects := fileObjects(t, t.TempDir(), disk.OS())
	if err := objects.Create(t.Context(), "a/b", nil); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"a", "a/b/c"} {
		err := objects.Create(t.Context(), key, nil)
		if err == nil || errors.Is(err, backend.ErrExists) || errors.Is(err, backend.ErrUnknown) {
			t.Errorf("create %s beside a/b: got %v, want a plain error", key, err)
		}
	}
	long := strings.Repeat("x", 300)
	if err := objects.Create(t.Context(), long, nil); !errors.Is(err, syscall.ENAMETOOLONG) || errors.Is(err, backend.ErrUnknown) {
		t.Errorf("create of a key of 300 bytes: got %v, want ENAMETOOLONG and no doubt", err)
	}
}
