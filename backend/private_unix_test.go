//go:build unix

package backend_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
)

func wantMode(t *testing.T, dir string, want fs.FileMode) {
	t.Helper()
	info, err := os.Stat(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got := info.Mode().Perm(); got != want {
		t.Errorf("%s has the mode %o, want %o", dir, got, want)
	}
}

func TestFolderIsPrivateUnlessItExists(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(dir string) (*backend.Store, error){
		"a store":     func(dir string) (*backend.Store, error) { return backend.Disk(dir).Open(t.Context()) },
		"other files": func(dir string) (*backend.Store, error) { return backend.OpenURL(t.Context(), "file://"+dir) },
	} {
		t.Run(name, func(t *testing.T) {
			shared := t.TempDir()
			if err := os.Chmod(shared, 0o750); err != nil {
				t.Fatal(err)
			}
			made := filepath.Join(shared, "parent", "state")
			for _, dir := range []string{made, shared} {
				store, err := open(dir)
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { _ = store.Close() })
			}
			wantMode(t, shared, 0o750)
			wantMode(t, filepath.Dir(made), 0o700)
			wantMode(t, made, 0o700)
		})
	}
}

func TestFolderThatIsMadeAgainIsPrivate(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "state")
	store, err := backend.Local(dir).Open(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	if err := store.Objects().Put(t.Context(), "a/b", []byte("x")); err != nil {
		t.Fatal(err)
	}
	wantMode(t, dir, 0o700)
}

func TestReaderOfAClosedFolderLearnsTheRemedy(t *testing.T) {
	t.Parallel()
	if os.Geteuid() == 0 {
		t.Skip("root enters every folder")
	}
	dir := filepath.Join(t.TempDir(), "state")
	if err := os.Mkdir(dir, 0); err != nil {
		t.Fatal(err)
	}
	_, err := backend.Local(dir).OpenReader(t.Context())
	if !errors.Is(err, fs.ErrPermission) || !strings.Contains(err.Error(), "run as its owner") {
		t.Errorf("got %v, want a refusal with its remedy", err)
	}
}
