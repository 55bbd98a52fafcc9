package tables_test

import (
	"os"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/tables"
)

// A mapping that outlived its copy would keep the disk full, without a name that anyone could remove.
func TestCopyIsMappedUntilItIsClosed(t *testing.T) {
	dir := t.TempDir()
	want := func(when string, mappings int) {
		t.Helper()
		maps, err := os.ReadFile("/proc/self/maps")
		if err != nil {
			t.Fatal(err)
		}
		names, err := os.ReadDir(dir)
		if got := strings.Count(string(maps), dir); got != mappings || len(names) > 0 || err != nil {
			t.Errorf("%s: got %d mappings and the files %v (%v), want %d and none", when, got, names, err, mappings)
		}
	}
	f, err := tables.NewPacks(tables.Directory(dir)).Create(1)
	if err != nil {
		t.Fatal(err)
	}
	want("open", 1)
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	want("closed", 0)
}
