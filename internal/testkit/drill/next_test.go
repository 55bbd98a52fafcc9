package drill_test

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
	"github.com/sheaf-go/sheaf/internal/testkit/overlay"
)

// edit replaces a text that occurs exactly once in a package.
type edit struct{ pkg, old, replacement string }

// addField adds a field to a struct.
func addField(pkg, name, field string) edit {
	head := "type " + name + " struct {"
	return edit{pkg, head, head + "\n" + field}
}

// rename renames a method, so that a file of testdata/next can wrap it.
func rename(pkg, receiver, name, newName string) edit {
	return edit{pkg, receiver + ") " + name + "(", receiver + ") " + newName + "("}
}

const omitted = " `cbor:\",omitempty\"`"

// edits make the next release, together with the files of testdata/next.
var edits = []edit{
	// Both formats rise, but a term no longer takes the newest by itself.
	{"internal/base/layout", "NewestFormat = ", "NewestFormat = FormatBefore + 1\nFormatBefore = "},
	{"internal/engine/wire", "const Format = ", "const Format = FormatBefore + 1\nconst FormatBefore = "},
	{"internal/protocol", "n.Identity.Format = layout.NewestFormat", "c.beginLevel(n, layout.FormatBefore)"},
	rename("internal/engine/cluster", "*OneStore", "hello", "helloWithoutLevel"),

	// Members report what they and their clients read.
	addField("internal/protocol", "MemberReport", "Reads uint32"+omitted),
	addField("internal/protocol", "MemberReport", "OldClient string"+omitted),
	rename("internal/protocol", "*MemberReport", "same", "sameWithoutLevel"),
	rename("internal/protocol", "*CoordinatorRules", "Report", "reportWithoutLevel"),
	rename("internal/engine/cluster", "Parts", "Amend", "amendWithoutLevel"),

	// A request raises the level.
	addField("internal/protocol", "Request", "Finalize uint32"+omitted),
	addField("internal/protocol", "requests", "memberReports *reports"),
	rename("internal/protocol", "*requests", "write", "writeWithoutLevel"),

	// Each pending call has a new field.
	addField("entity", "Pending", "Marked bool"+omitted),
	rename("entity", "*schedule", "add", "addUnmarked"),
}

// The drill is too long for each commit. This finds most changes that would break its build.
func TestEditsOfTheNextReleaseApply(t *testing.T) { nextRelease(t) }

// nextRelease returns the overlay that turns this tree into the next release.
func nextRelease(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs("../../..")
	must(t, err)
	tree := overlay.New(root)
	for _, e := range edits {
		if err := tree.Edit(e.pkg+"/*.go", e.old, e.replacement); err != nil {
			t.Fatalf("%v: adapt next_test.go and testdata/next", err)
		}
	}

	added := os.DirFS("testdata/next")
	must(t, fs.WalkDir(added, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := fs.ReadFile(added, name)
		tree.Add(strings.TrimSuffix(name, ".txt"), string(text))
		return err
	}))

	name, err := tree.Write(t.TempDir(), overlay.File{})
	must(t, err)
	return name
}

// buildPrograms builds the program of the drill for each release.
func buildPrograms(t *testing.T) map[drill.Release]string {
	t.Helper()
	return map[drill.Release]string{
		drill.Old:  build(t),
		drill.Next: build(t, "-overlay", nextRelease(t)),
	}
}

func build(t *testing.T, flags ...string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "member")
	args := append([]string{"build", "-ldflags=-s -w", "-o", program}, flags...)
	out, err := exec.CommandContext(t.Context(), "go", append(args, "./testdata/member")...).CombinedOutput()
	if err != nil {
		t.Fatalf("go %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return program
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
