package drill_test

import (
	"flag"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var runDrill = flag.Bool("drill", false, "run the drill, which takes minutes")

const (
	root = "../../.."
	here = "internal/testkit/drill" // from the root
)

// programs has the folder of each release, with the programs member and sheaf.
type programs map[drill.Release]string

func (p programs) path(release drill.Release, name string) string {
	return filepath.Join(p[release], name)
}

func buildPrograms(t *testing.T) programs {
	old := proctest.TreeOfLastRelease(t, root, here)
	return programs{drill.Old: build(t, old, drill.Old), drill.Next: build(t, root, drill.Next)}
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
