package drill_test

import (
	"archive/zip"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var runDrill = flag.Bool("drill", false, "run the drill, which takes minutes")

const (
	oldCommit = "a5336c8d144104a2f76912cd025fa9e200774d5f" // v0.8.0

	root = "../../.."
	here = "internal/testkit/drill" // from the root
)

// programs has the folder of each release, with the programs member and sheaf.
type programs map[drill.Release]string

func (p programs) path(release drill.Release, name string) string {
	return filepath.Join(p[release], name)
}

func buildPrograms(t *testing.T) programs {
	return programs{drill.Old: build(t, oldTree(t), drill.Old), drill.Next: build(t, root, drill.Next)}
}

// oldTree returns a folder with the old release, in which only the drill is today's.
func oldTree(t *testing.T) string {
	archive := filepath.Join(t.TempDir(), "old.zip")
	git := exec.CommandContext(t.Context(), "git", "-C", root, "archive", "-0", "-o", archive, oldCommit,
		"--", ":(exclude)*/testdata/*", ":(exclude)"+here)
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("the drill needs git and a clone with the commit %s; in a shallow one, "+
			"run git fetch --unshallow: %v: %s", oldCommit, err, out)
	}
	files, err := zip.OpenReader(archive)
	must(t, err)
	defer files.Close()
	tree := t.TempDir()
	must(t, os.CopyFS(tree, files))
	must(t, os.CopyFS(filepath.Join(tree, here), os.DirFS(".")))
	return tree
}

// build gives the name of the release as a tag, for code that only one of them can compile.
func build(t *testing.T, tree string, release drill.Release) string {
	folder := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "go", "-C", tree, "build", "-trimpath", "-buildvcs=false",
		"-ldflags=-s -w", "-tags", string(release), "-o", folder, "./"+here+"/testdata/member", "./cmd/sheaf")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build the %s release: %v\n%s", release, err, out)
	}
	return folder
}

// The drill is too long for each commit. This finds most changes that would break its build.
func TestProgramOfTheDrillCompiles(t *testing.T) {
	slowtest.Mark(t, "compiles a program")
	out, err := exec.CommandContext(t.Context(), "go", "list", "-export", "./testdata/member").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
