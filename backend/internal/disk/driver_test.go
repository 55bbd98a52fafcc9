package disk_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gocloud.dev/blob"
	"gocloud.dev/blob/driver"
	"gocloud.dev/blob/drivertest"
	"gocloud.dev/gcerrors"

	"github.com/sheaf-go/sheaf/backend/internal/disk"
)

// driverHarness describes the file driver to the conformance tests of the blob library.
type driverHarness struct{ dir string }

func (h driverHarness) MakeDriver(context.Context) (driver.Bucket, error) {
	return disk.Open(h.dir, disk.Options{})
}

func (driverHarness) MakeDriverForNonexistentBucket(context.Context) (driver.Bucket, error) {
	return nil, nil
}
func (driverHarness) HTTPClient() *http.Client         { return nil }
func (driverHarness) SupportsCopy() bool               { return true }
func (driverHarness) SupportsNonSlashDelimiters() bool { return true }
func (driverHarness) SkipDownloadAt() bool             { return false }
func (driverHarness) Close()                           {}

// TestFileDriverConformsToBlobLibrary skips the tests of content types and metadata, which files do not have.
func TestFileDriverConformsToBlobLibrary(t *testing.T) {
	drivertest.RunConformanceTests(t, func(_ context.Context, t *testing.T) (drivertest.Harness, error) {
		_, test, _ := strings.Cut(t.Name(), "/")
		skip := []string{
			"TestAttributes", "TestCopy/Works", "TestCopy/DoesNotAliasAttributes",
			"TestMetadata/valid_metadata", "TestMetadata/valid_metadata_with_empty_body",
			"TestMetadata/valid_metadata_with_content_type", "TestMetadata/weird_metadata_keys",
		}
		if slices.Contains(skip, test) || strings.HasPrefix(test, "TestWrite/") && strings.Contains(test, "ContentType") && !strings.Contains(test, "invalid") {
			t.Skip("the file driver keeps no content types and no metadata")
		}
		return driverHarness{t.TempDir()}, nil
	}, nil)
}

// openDriver opens a bucket on the file driver.
func openDriver(t *testing.T, root string, steps disk.Steps) *blob.Bucket {
	t.Helper()
	d, err := disk.Open(root, disk.Options{Steps: &steps})
	if err != nil {
		t.Fatalf("open driver: %v", err)
	}
	b := blob.NewBucket(d)
	t.Cleanup(func() {
		if err := b.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	return b
}

// bucket writes as the stores of package backend do.
type bucket struct{ *blob.Bucket }

func uploadOptions() *blob.WriterOptions {
	return &blob.WriterOptions{ContentType: "application/octet-stream"}
}

func (b bucket) Put(ctx context.Context, key string, data []byte) error {
	return b.Upload(ctx, key, bytes.NewReader(data), uploadOptions())
}

func (b bucket) Create(ctx context.Context, key string, data []byte) error {
	o := uploadOptions()
	o.IfNotExist = true
	return b.Upload(ctx, key, bytes.NewReader(data), o)
}

func TestFileDriverCopies(t *testing.T) {
	b := openDriver(t, t.TempDir(), disk.OS())
	ctx := t.Context()
	for key, data := range map[string]string{"from": "new", "to": "a longer old"} {
		if err := b.WriteAll(ctx, key, []byte(data), nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := b.Copy(ctx, "to", "from", nil); err != nil {
		t.Fatalf("copy: %v", err)
	}
	if got, err := b.ReadAll(ctx, "to"); err != nil || string(got) != "new" {
		t.Errorf("read the copy: got %q, %v, want new", got, err)
	}
}

func TestFileDriverRefusesMetadata(t *testing.T) {
	b := openDriver(t, t.TempDir(), disk.OS())
	for name, opts := range map[string]*blob.WriterOptions{
		"metadata":      {Metadata: map[string]string{"a": "b"}},
		"cache control": {CacheControl: "no-store"},
	} {
		if err := b.WriteAll(t.Context(), "a", nil, opts); gcerrors.Code(err) != gcerrors.Unimplemented {
			t.Errorf("write with %s: got %v, want Unimplemented", name, err)
		}
	}
}

func TestKeysMapToFilesAndBack(t *testing.T) {
	for key, want := range map[string]string{
		"ledger/00000000000000000001":                           "ledger/00000000000000000001",
		"segment/7/node-0-0192f0c1-7e2a-7c3e-9b1e-6a1d2f3c4b5a": "segment/7/node-0-0192f0c1-7e2a-7c3e-9b1e-6a1d2f3c4b5a",
		"..":              "%2E%2E",
		"../a":            "%2E%2E/a",
		".sheaf/tmp":      "%2Esheaf/tmp",
		"a//b/":           "a/%/b/%",
		"/":               "%/%",
		"100%":            "100%25",
		"%41":             "%2541",
		"back\\slash":     "back%5Cslash",
		"a:b*c?d\"e<f>|g": "a%3Ab%2Ac%3Fd%22e%3Cf%3E%7Cg",
		"line\nfeed\x7f":  "line%0Afeed%7F",
		"blank /dot.":     "blank%20/dot%2E",
		"nul/COM1.txt":    "%6Eul/%43OM1.txt",
		"console/com10":   "console/com10",
		"grüße/☺":         "grüße/☺",
	} {
		got := disk.FileName(key)
		if got != want {
			t.Errorf("file of %q: got %q, want %q", key, got, want)
		}
		var back []string
		for name := range strings.SplitSeq(got, "/") {
			segment, ok := disk.KeySegment(name)
			if !ok {
				t.Errorf("file %q of %q names no key", got, key)
			}
			back = append(back, segment)
		}
		if strings.Join(back, "/") != key {
			t.Errorf("key of %q: got %q, want %q", got, back, key)
		}
	}
}

func FuzzKeysMapToFilesAndBack(f *testing.F) {
	for _, name := range []string{"a", "%", "%2E", "%2e", ".x", "a.", "%%", "CON", "%41", "%FF", "/", "%2F"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		if segment, ok := disk.KeySegment(name); ok && disk.FileName(segment) != name {
			t.Errorf("name %q: got key %q, which is stored as %q", name, segment, disk.FileName(segment))
		}
		for segment := range strings.SplitSeq(disk.FileName(name), "/") {
			if segment == "" || segment[0] == '.' || strings.ContainsAny(segment, "\\:*?\"<>|\x00") {
				t.Errorf("key %q is stored as %q", name, segment)
			}
		}
	})
}

// TestListSkipsWhatIsNoObject puts files and links of other programs into the tree.
func TestListSkipsWhatIsNoObject(t *testing.T) {
	root := t.TempDir()
	b := openDriver(t, root, disk.OS())
	if err := b.WriteAll(t.Context(), "a/b", []byte("x"), nil); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{".DS_Store", "a/.hidden", "a/%zz", "a/%2e"} {
		if err := os.WriteFile(filepath.Join(root, name), nil, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.MkdirAll(filepath.Join(root, "empty", "dir"), 0o777); err != nil {
		t.Fatal(err)
	}
	var got []string
	for list := b.List(nil); ; {
		object, err := list.Next(t.Context())
		if err == io.EOF {
			break
		}
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, object.Key)
	}
	if !slices.Equal(got, []string{"a/b"}) {
		t.Errorf("list: got %q, want a/b alone", got)
	}
}

// TestDeleteLeavesNoEmptyDirectory makes an exception for directories right under the root: a writer relies on their
// names.
func TestDeleteLeavesNoEmptyDirectory(t *testing.T) {
	root := t.TempDir()
	objects := bucket{openDriver(t, root, disk.OS())}
	for _, key := range []string{"segment/1/deep/a", "segment/2/b"} {
		if err := objects.Create(t.Context(), key, nil); err != nil {
			t.Fatal(err)
		}
	}
	if err := objects.Delete(t.Context(), "segment/1"); err != nil && gcerrors.Code(err) != gcerrors.NotFound {
		t.Errorf("delete of a directory's name: %v", err)
	}
	if err := objects.Delete(t.Context(), "segment/1/deep/a"); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(root, "segment", "1")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("segment/1 after its last object: got %v, want that it is gone", err)
	}
	if err := objects.Delete(t.Context(), "segment/2/b"); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(filepath.Join(root, "segment")); err != nil {
		t.Errorf("segment after its last object: %v, want that it stays", err)
	}
}
