package disk_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"gocloud.dev/gcerrors"

	"github.com/sheaf-go/sheaf/backend/internal/disk"
)

// steps records the steps by which a file driver makes an object durable.
type steps struct {
	root string
	mu   sync.Mutex // guards done
	done []string
}

func (s *steps) add(step, path string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	path, _ = filepath.Rel(s.root, path)
	if strings.HasPrefix(path, ".sheaf") {
		path = "temp"
	}
	s.done = append(s.done, step+" "+filepath.ToSlash(path))
}

// watched returns the real disk and records each successful step.
func (s *steps) watched() disk.Steps {
	real := disk.OS()
	watch := func(step, path string, err error) error {
		if err == nil {
			s.add(step, path)
		}
		return err
	}
	return disk.Steps{
		Mkdir: real.Mkdir, SyncName: real.SyncName,
		Sync:    func(f *os.File) error { return watch("sync", f.Name(), real.Sync(f)) },
		Link:    func(temp, final string) error { return watch("link", final, real.Link(temp, final)) },
		Rename:  func(temp, final string) error { return watch("rename", final, real.Rename(temp, final)) },
		SyncDir: func(dir string) error { return watch("sync dir", dir, real.SyncDir(dir)) },
	}
}

// TestCreateIsDurableBeforeItReturns checks the order of the steps, since a power loss may interrupt them anywhere: the
// bytes are durable before the name exists, and every name up to the root before the create returns. The directories are
// synced at the same time, each once.
func TestCreateIsDurableBeforeItReturns(t *testing.T) {
	s := &steps{root: t.TempDir()}
	objects := bucket{openDriver(t, s.root, s.watched())}
	for _, c := range []struct {
		do   func() error
		want []string
	}{
		{
			func() error { return objects.Create(t.Context(), "segment/1/a", []byte("x")) },
			[]string{
				"sync temp", "link segment/1/a",
				"sync dir .", "sync dir segment", "sync dir segment/1",
			},
		},
		{
			func() error { return objects.Create(t.Context(), "segment/1/b", nil) },
			[]string{"sync temp", "link segment/1/b", "sync dir segment", "sync dir segment/1"},
		},
		{
			func() error {
				if err := objects.Create(t.Context(), "segment/1/b", []byte("y")); gcerrors.Code(err) != gcerrors.FailedPrecondition {
					return fmt.Errorf("create of a taken name, which is to return FailedPrecondition: %w", err)
				}
				return nil
			},
			[]string{"sync temp", "sync dir segment", "sync dir segment/1"},
		},
		{
			func() error { return objects.Put(t.Context(), "head", nil) },
			[]string{"sync temp", "rename head", "sync dir ."},
		},
		{
			func() error { return objects.Delete(t.Context(), "segment/1/b") },
			nil,
		},
	} {
		s.done = nil
		if err := c.do(); err != nil {
			t.Fatal(err)
		}
		names := max(0, slices.IndexFunc(s.done, func(step string) bool { return strings.HasPrefix(step, "sync dir") }))
		slices.Sort(s.done[names:])
		if !slices.Equal(s.done, c.want) {
			t.Errorf("got steps %q, want %q", s.done, c.want)
		}
	}
}

// TestDirectoriesAreSyncedAtTheSameTime lets each sync of a directory end only after the others have begun.
func TestDirectoriesAreSyncedAtTheSameTime(t *testing.T) {
	root := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		var begun sync.WaitGroup
		begun.Add(3)
		waiting := disk.OS()
		waiting.SyncDir = func(string) error {
			begun.Done()
			begun.Wait()
			return nil
		}
		objects := bucket{openDriver(t, root, waiting)}
		if err := objects.Create(t.Context(), "segment/1/a", nil); err != nil {
			t.Error(err)
		}
	})
}

// TestCreateMakesItsDirectoryAgain removes the directory right before the link, as the delete of its last object does.
func TestCreateMakesItsDirectoryAgain(t *testing.T) {
	real, removed := disk.OS(), 0
	removing := real
	removing.Link = func(temp, final string) error {
		if removed < 5 && os.Remove(filepath.Dir(final)) == nil {
			removed++
		}
		return real.Link(temp, final)
	}
	objects := bucket{openDriver(t, t.TempDir(), removing)}
	if err := objects.Create(t.Context(), "segment/1/deep/a", nil); err != nil || removed != 5 {
		t.Errorf("create while its directory is removed %d times: got %v, want success after 5", removed, err)
	}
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

// TestFailedWriteIsNeverPublished: the blob library calls Close even after a failed write.
func TestFailedWriteIsNeverPublished(t *testing.T) {
	root := t.TempDir()
	b := openDriver(t, root, disk.OS())
	broken := errors.New("broken off")
	r := io.MultiReader(strings.NewReader("half of it"), iotest.ErrReader(broken))
	if err := b.Upload(t.Context(), "a", r, uploadOptions()); !errors.Is(err, broken) {
		t.Errorf("upload from a broken reader: got %v, want %v", err, broken)
	}
	if got, err := b.ReadAll(t.Context(), "a"); err == nil {
		t.Errorf("read after it: got %q, want nothing", got)
	}
	wantNoTemp(t, root)
}

// TestTempOfTheDeadIsRemoved checks that the files of a dead writer are removed and those of a live writer are not.
func TestTempOfTheDeadIsRemoved(t *testing.T) {
	root := t.TempDir()
	dead := filepath.Join(root, ".sheaf", "tmp", "dead")
	if err := os.MkdirAll(dead, 0o777); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"lock", "1"} {
		if err := os.WriteFile(filepath.Join(dead, name), nil, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	first := openDriver(t, root, disk.OS())
	if _, err := os.Stat(dead); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("temp directory of a dead writer: got %v, want that it is gone", err)
	}
	w, err := first.NewWriter(t.Context(), "a", uploadOptions())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write([]byte("begun")); err != nil {
		t.Fatal(err)
	}
	second := openDriver(t, root, disk.OS())
	if err := w.Close(); err != nil {
		t.Errorf("close of a writer beside another opening: %v", err)
	}
	if got, err := second.ReadAll(t.Context(), "a"); err != nil || string(got) != "begun" {
		t.Errorf("read: got %q, %v, want begun", got, err)
	}
}

// TestDirectoryOfAStoreIsDurable: if a directory could not be made durable, the next call makes it again.
func TestDirectoryOfAStoreIsDurable(t *testing.T) {
	root := t.TempDir()
	s := &steps{root: root}
	dir, working := filepath.Join(root, "a", "store"), s.watched()
	for _, parent := range []string{root, filepath.Dir(dir)} {
		failing := disk.Steps{Mkdir: os.Mkdir, SyncDir: func(path string) error {
			if path == parent {
				return syscall.EIO
			}
			return working.SyncDir(path)
		}}
		if err := disk.MakeDir(dir, failing); !errors.Is(err, syscall.EIO) {
			t.Errorf("make a directory while %s cannot be synced: got %v, want its error", parent, err)
		}
	}
	if err := disk.MakeDir(dir, working); err != nil {
		t.Fatal(err)
	}
	if want := []string{"sync dir .", "sync dir a"}; !slices.Equal(s.done, want) {
		t.Errorf("got steps %q, want %q", s.done, want)
	}
}

func TestMissingDriveIsAnError(t *testing.T) {
	absent := disk.Steps{Mkdir: func(string, os.FileMode) error { return os.ErrNotExist }}
	if err := disk.MakeDir(t.TempDir(), absent); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want that it does not exist", err)
	}
}
