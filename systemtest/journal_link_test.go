//go:build slow

package systemtest_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf"
)

func TestJournalStaysALinkToAnotherDisk(t *testing.T) {
	t.Parallel()
	dir, fast := t.TempDir(), t.TempDir()
	link := filepath.Join(dir, "journal")
	if err := os.Symlink(fast, link); err != nil {
		t.Skipf("NOT TESTED: this system makes no link: %v", err)
	}
	for round := range int64(2) {
		in := valueOf(sheaf.Open(t.Context(), withJournal(dir), answering()))(t)
		wantAnswer(t, producer(t, in, "p"), event{Key: "a", Add: 1}, round+1)
		if _, err := os.Stat(filepath.Join(fast, "0")); err != nil {
			t.Errorf("start %d: the other disk has no journal: %v", round, err)
		}
		closeAll(t, in)
		target, err := os.Readlink(link)
		if left := valueOf(os.ReadDir(fast))(t); target != fast || len(left) > 0 {
			t.Fatalf("after Close the link leads to %q (%v), and the files %v are left", target, err, left)
		}
	}
}
