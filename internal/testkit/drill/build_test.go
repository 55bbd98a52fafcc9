package drill_test

import (
	"archive/zip"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var (
	runDrill = flag.Bool("drill", false, "run the drill, which takes minutes")
	oldName  = flag.String("drill.from", "v0.7.0", "the old `release`: v0.4.0, v0.5.0, v0.6.0 or v0.7.0")
)

// oldRelease is one whose cluster this tree must be able to join.
type oldRelease struct {
	commit string
	level  int // its highest
}

func chosenRelease(t *testing.T) oldRelease {
	old, known := map[string]oldRelease{
		"v0.4.0": {"40fe4a5181e3adfe770e6d9c01209b7db0a65be6", 6},
		"v0.5.0": {"74b29f64572298aa94a2c9d277d307027cdb654b", 7},
		"v0.6.0": {"4f962b4622a7f42cc4efb0888bf46eb1cc5f6599", 8},
		"v0.7.0": {"6be6c17d0784f16d407f3e01a1958f962b24ff90", 9},
	}[*oldName]
	if !known {
		t.Fatalf("-drill.from: no release %q: use v0.4.0, v0.5.0, v0.6.0 or v0.7.0", *oldName)
	}
	return old
}

const (
	root = "../../.."
	here = "internal/testkit/drill" // from the root
)

// programs has the folder of each release, with the programs member and sheaf.
type programs map[drill.Release]string

func (p programs) path(release drill.Release, name string) string {
	return filepath.Join(p[release], name)
}

func buildPrograms(t *testing.T, old oldRelease) programs {
	// Both builds are one program, which uses only what the old release has.
	features := fmt.Sprint(",level", old.level)
	return programs{
		drill.Old:  build(t, oldTree(t, old.commit), string(drill.Old)+features),
		drill.Next: build(t, root, string(drill.Next)+features),
	}
}

// oldTree returns a folder with the old release, in which only the drill is today's.
func oldTree(t *testing.T, commit string) string {
	archive := filepath.Join(t.TempDir(), "old.zip")
	git := exec.CommandContext(t.Context(), "git", "-C", root, "archive", "-0", "-o", archive, commit,
		"--", ":(exclude)*/testdata/*", ":(exclude)"+here)
	if out, err := git.CombinedOutput(); err != nil {
		t.Fatalf("the drill needs git and a clone with the commit %s; in a shallow one, "+
			"run git fetch --unshallow: %v: %s", commit, err, out)
	}
	files, err := zip.OpenReader(archive)
	must(t, err)
	defer files.Close()
	tree := t.TempDir()
	must(t, os.CopyFS(tree, files))
	must(t, os.CopyFS(filepath.Join(tree, here), os.DirFS(".")))
	return tree
}

func build(t *testing.T, tree, tags string) string {
	folder := t.TempDir()
	cmd := exec.CommandContext(t.Context(), "go", "-C", tree, "build", "-trimpath", "-buildvcs=false",
		"-ldflags=-s -w", "-tags", tags, "-o", folder, "./"+here+"/testdata/member", "./cmd/sheaf")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build with the tags %s: %v\n%s", tags, err, out)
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
