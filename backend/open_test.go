package backend_test

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// TestLocalIsShorthand checks that a local store and an object store at file:// open each other's data.
func TestLocalIsShorthand(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	local, shared := backend.Local(dir), backend.ObjectStore(fileURL(dir), "local")
	for i, c := range []struct{ writes, reads backend.Config }{{local, shared}, {shared, local}} {
		key := string(rune('a' + i))
		w := backendtest.Open(t, c.writes)
		if err := w.Objects().Create(t.Context(), key, []byte("x")); err != nil {
			t.Fatal(err)
		}
		if err := w.Close(); err != nil {
			t.Fatal(err)
		}
		r := backendtest.Open(t, c.reads)
		if _, err := r.Objects().Get(t.Context(), key, backend.Range{}); err != nil {
			t.Errorf("written through %v, read through %v: %v", c.writes, c.reads, err)
		}
		if err := r.Close(); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "a")); err != nil {
		t.Errorf("object a is no plain file: %v", err)
	}
}

func TestEveryOpeningInMemoryIsEmpty(t *testing.T) {
	for _, c := range []backend.Config{backend.InProcess(), backend.ObjectStore("mem://", "a")} {
		first, second := backendtest.Open(t, c), backendtest.Open(t, c)
		if err := first.Objects().Create(t.Context(), "k", nil); err != nil {
			t.Fatal(err)
		}
		wantEmpty(t, second.Objects())
	}
}

// TestURLIsTheDirectory checks that OpenURL creates the directory, keeps objects directly in it, and takes no lock.
func TestURLIsTheDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new", "out")
	for range 2 {
		s, err := backend.OpenURL(t.Context(), fileURL(dir))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.Close() })
		if err := backend.CreateOnce(t.Context(), s.Objects(), "a.json", []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(filepath.Join(dir, "a.json")); err != nil || string(got) != "x" {
		t.Errorf("a.json: got %q, %v, want x", got, err)
	}
	var missing *backend.DriverError
	if _, err := backend.OpenURL(t.Context(), "s3://bucket/prefix"); !errors.As(err, &missing) {
		t.Errorf("open s3://bucket/prefix: got %v, want a DriverError", err)
	}
}

// TestObjectThatIsCreatedOnceKeepsItsBytes checks that the same bytes may be created again, and that others are refused.
func TestObjectThatIsCreatedOnceKeepsItsBytes(t *testing.T) {
	for _, stands := range []string{"one", "two", "", "one and more"} {
		objects := backendtest.Open(t, backend.InProcess()).Objects()
		if err := objects.Create(t.Context(), "epoch-7", []byte(stands)); err != nil {
			t.Fatal(err)
		}
		err := backend.CreateOnce(t.Context(), objects, "epoch-7", []byte("one"))
		if refused := errors.Is(err, backend.ErrConflict) && strings.Contains(err.Error(), "epoch-7"); refused == (stands == "one") || !refused && err != nil {
			t.Errorf("create %q where %q stands: got error %v", "one", stands, err)
		}
		if got, err := objects.Get(t.Context(), "epoch-7", backend.Range{}); err != nil || string(got) != stands {
			t.Errorf("after it: got %q, %v, want %q", got, err, stands)
		}
	}
	ctx, end := context.WithCancel(t.Context())
	end()
	if err := backend.CreateOnce(ctx, backendtest.Open(t, backend.InProcess()).Objects(), "a", nil); !errors.Is(err, context.Canceled) {
		t.Errorf("create under a context that ended: got %v, want %v", err, context.Canceled)
	}
}

// TestReaderTakesNothing checks that a reader works beside the owner, takes no lock, and leaves the directory
// unchanged.
func TestReaderTakesNothing(t *testing.T) {
	c := backend.Local(t.TempDir())
	owner := backendtest.Open(t, c)
	// No record: after one, the owner itself makes a file for the next, in the background.
	if err := owner.Objects().Create(t.Context(), "segment/1", []byte("x")); err != nil {
		t.Fatal(err)
	}
	before := tree(t, c.Path)
	r, err := c.OpenReader(t.Context())
	if err != nil {
		t.Fatalf("open reader beside the owner: %v", err)
	}
	if got, err := r.Objects().Get(t.Context(), "segment/1", backend.Range{}); err != nil || string(got) != "x" {
		t.Errorf("read: got %q, %v, want x", got, err)
	}
	for name, err := range map[string]error{
		"create": r.Objects().Create(t.Context(), "ledger/2", nil),
		"put":    r.Objects().Put(t.Context(), "segment/1", nil),
		"delete": r.Objects().Delete(t.Context(), "segment/1"),
	} {
		if !errors.Is(err, errors.ErrUnsupported) || errors.Is(err, backend.ErrUnknown) {
			t.Errorf("%s through a reader: got %v, want a refusal", name, err)
		}
	}
	if err := r.Close(); err != nil {
		t.Error(err)
	}
	if after := tree(t, c.Path); !slices.Equal(before, after) {
		t.Errorf("a reader changed the directory from %q to %q", before, after)
	}
}

func TestReaderOfNothingIsAnError(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "absent")
	for _, c := range []backend.Config{backend.Local(dir), backend.ObjectStore(fileURL(dir), "a"), backend.InProcess(), backend.ObjectStore("mem://", "a")} {
		if _, err := c.OpenReader(t.Context()); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("open reader of %v: got %v, want ErrNotExist", c, err)
		}
	}
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the reader made %s: %v", dir, err)
	}
}

func TestOpenNamesWhatIsWrong(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o666); err != nil {
		t.Fatal(err)
	}
	if _, err := backend.Local(file).Open(t.Context()); err == nil {
		t.Error("open of a file as a store: got no error")
	}
	if _, err := backend.Local("").Open(t.Context()); err == nil {
		t.Error("open of an invalid config: got no error")
	}
	for _, url := range []string{"s3://bucket/prefix", "gs://bucket", "azblob://bucket"} {
		var missing *backend.DriverError
		if _, err := backend.ObjectStore(url, "a").Open(t.Context()); !errors.As(err, &missing) || missing.Import == "" {
			t.Errorf("open of %s: got %v, want DriverError with the import", url, err)
		}
	}
}

// tree lists a directory with the content of its files.
func tree(t *testing.T, root string) []string {
	t.Helper()
	var all []string
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			all = append(all, path)
			return err
		}
		data, err := os.ReadFile(path)
		all = append(all, path+" "+string(data))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}
