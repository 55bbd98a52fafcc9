package journal_test

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/internal/journal"
)

// Both writers are in one process, and no lock of the store keeps them apart.
func TestOldWriterNeitherAnswersNorHarmsItsSuccessor(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("NOT TESTED: Windows refuses the second writer, since the first has the files open")
	}
	old := newWriter(t, journal.Beside(t.TempDir()))
	old.mustOpen()
	must(t, old.write(1, nil, 0))
	must(t, valueOf(old.token.Stage("0"))(t).Close()) // as if it were suspended just before Install

	successor := &writer{t: t, disk: old.disk, rec: old.rec}
	defer successor.close()
	successor.mustOpen()
	must(t, successor.write(2, nil, 0))

	if err := old.write(3, make([]byte, 100), 0); !errors.Is(err, journal.ErrRevoked) {
		t.Errorf("a frame of the old writer: got %v", err)
	}
	if old.token.Install("0") == nil || old.token.Remove() == nil {
		t.Error("the old writer may still replace or remove the files")
	}
	must(t, old.token.Close())
	must(t, successor.files.CheckPlace(successor.disk))
	if !successor.disk.Held() {
		t.Error("the journal is not held")
	}
	if got := successor.mustOpen(); !slices.Equal(got, []uint64{1, 2}) {
		t.Errorf("got the notes %v, want 1 and 2", got)
	}
}

func TestFilesThatAStartWouldNotFindAreNoticed(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("NOT TESTED: Windows does not let open files vanish")
	}
	for name, harm := range map[string]func(dir string, earlier []byte) error{
		"folder moved":      func(dir string, _ []byte) error { return os.Rename(dir, dir+".old") },
		"file deleted":      func(dir string, _ []byte) error { return os.Remove(dir + "/0") },
		"free file deleted": func(dir string, _ []byte) error { return os.Remove(dir + "/1") },
		"lock deleted":      func(dir string, _ []byte) error { return os.Remove(dir + "/lock") },
		"file cut short":    func(dir string, _ []byte) error { return os.Truncate(dir+"/1", 5000) },
		"earlier copy": func(dir string, earlier []byte) error {
			return errors.Join(os.Remove(dir+"/0"), os.WriteFile(dir+"/0", earlier, 0o600))
		},
		"earlier copy in place": func(dir string, earlier []byte) error {
			return os.WriteFile(dir+"/0", earlier, 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			store := t.TempDir()
			w, dir := newWriter(t, journal.Beside(store)), filepath.Join(store, "journal")
			w.mustOpen()
			earlier := valueOf(os.ReadFile(dir + "/0"))(t)
			must(t, w.write(1, nil, 0))
			must(t, w.files.CheckPlace(w.disk))
			must(t, harm(dir, earlier))
			if w.files.CheckPlace(w.disk) == nil {
				t.Error("it is not noticed")
			}
		})
	}
}

// A writer makes its files before their record, so erasing may find them without one.
func TestFilesOfARunningWriterAreNoLeftovers(t *testing.T) {
	w := newWriter(t, journal.Beside(t.TempDir()))
	w.mustOpen()
	if journal.RemoveEnded(t.Context(), w.disk, nil) == nil {
		t.Error("erasing is told that no files are left")
	}
	must(t, w.files.CheckPlace(w.disk))
}
