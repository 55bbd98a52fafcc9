package proctest

import (
	"archive/zip"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// LastRelease is the commit of v0.9.0.
const LastRelease = "a5dccf6d7486a3c09106e0bcf098d191b9642db3"

// TreeOfLastRelease returns a folder with the sources of that commit, in which only one folder is today's.
// The root of the repository is given from the test's own folder, and the other from that root.
func TreeOfLastRelease(tb testing.TB, root, today string) string {
	tb.Helper()
	archive := filepath.Join(tb.TempDir(), "old.zip")
	git := exec.CommandContext(tb.Context(), "git", "-C", root, "archive", "-0", "-o", archive, LastRelease,
		"--", ":(exclude)*/testdata/*", ":(exclude)"+today)
	if out, err := git.CombinedOutput(); err != nil {
		tb.Fatalf("the test needs git and a clone with the commit %s; in a shallow one, "+
			"run git fetch --unshallow: %v: %s", LastRelease, err, out)
	}
	files, err := zip.OpenReader(archive)
	if err != nil {
		tb.Fatal(err)
	}
	defer files.Close()

	tree := tb.TempDir()
	if err := os.CopyFS(tree, files); err != nil {
		tb.Fatal(err)
	}
	if err := os.CopyFS(filepath.Join(tree, today), os.DirFS(filepath.Join(root, today))); err != nil {
		tb.Fatal(err)
	}
	return tree
}
