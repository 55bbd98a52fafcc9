package overlay_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/overlay"
)

func TestEditNeedsItsTextExactlyOnce(t *testing.T) {
	root := t.TempDir()
	files := map[string]string{"a.go": "once; twice; twice; both", "b.go": "both", "a_test.go": "once"}
	for name, text := range files {
		must(t, os.WriteFile(filepath.Join(root, name), []byte(text), 0o600))
	}
	tree := overlay.New(root)
	for anchor, applies := range map[string]bool{"never": false, "once": true, "twice": false, "both": false} {
		err := tree.Edit("*.go", anchor, anchor+"; added")
		if (err == nil) != applies {
			t.Errorf("edit of %q: %v", anchor, err)
		}
	}

	name, err := tree.Write(t.TempDir(), overlay.File{})
	must(t, err)
	written, err := overlay.Read(name)
	must(t, err)
	got, err := os.ReadFile(written.Replace[filepath.Join(root, "a.go")])
	must(t, err)
	if want := "once; added; twice; twice; both"; string(got) != want || len(written.Replace) != 1 {
		t.Errorf("got %q in the overlay %v, want only %q", got, written.Replace, want)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
