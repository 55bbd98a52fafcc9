package checks_test

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/vet/checks"
	"github.com/sheaf-go/sheaf/internal/vet/driver"
)

// TestChecks reads testdata as analysistest would: a comment "want `regexp`" marks each line with a
// report, and a golden file is the result of the fixes. That package itself would load the bodies of all
// dependencies for each check, and want a comment for each fact.
func TestChecks(t *testing.T) {
	names := append(checks.Names(), "comment")
	patterns := []string{"./shop"}
	for _, name := range names {
		patterns = append(patterns, "./"+name)
	}
	program, err := driver.Load(driver.Config{Dir: "testdata"}, patterns...)
	if err != nil {
		t.Fatal(err)
	}
	reports, err := program.Check()
	if err != nil {
		t.Fatal(err)
	}
	fixed, err := program.Fix(reports)
	if err != nil {
		t.Fatal(err)
	}

	for _, name := range names {
		file, _ := filepath.Abs(filepath.Join("testdata", name, name+".go"))
		isElsewhere := func(r driver.Report) bool { return r.Position.Filename != file }
		own := slices.DeleteFunc(slices.Clone(reports), isElsewhere)
		reports = slices.DeleteFunc(reports, func(r driver.Report) bool { return !isElsewhere(r) })
		t.Run(name, func(t *testing.T) {
			if !slices.ContainsFunc(own, func(r driver.Report) bool { return r.Check == name }) {
				t.Error("the check reports nothing in its own program")
			}
			wantMarkedLines(t, file, own)
			golden, _ := os.ReadFile(file + ".golden") // without one, no fix is wanted
			if got := string(fixed[file]); got != string(golden) {
				t.Errorf("after the fixes, got\n%s\nwant\n%s", got, golden)
			}
		})
	}
	for _, r := range reports {
		t.Errorf("not wanted: %s", r.Format(""))
	}
}

func wantMarkedLines(t *testing.T, file string, reports []driver.Report) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	mark := regexp.MustCompile("want `(.*)`")
	for i, line := range strings.Split(string(text), "\n") {
		match := mark.FindStringSubmatch(line)
		if match == nil {
			continue
		}
		found := slices.IndexFunc(reports, func(r driver.Report) bool {
			return r.Position.Line == i+1 && regexp.MustCompile(match[1]).MatchString(r.Message)
		})
		if found < 0 {
			t.Errorf("line %d: no report matches %q", i+1, match[1])
			continue
		}
		reports = slices.Delete(reports, found, found+1)
	}
	for _, r := range reports {
		t.Errorf("not wanted: %s", r.Format(""))
	}
}

func TestPageListsEachCheck(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/checks.md")
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)` \\|").FindAllSubmatch(page, -1) {
		listed = append(listed, string(row[1]))
	}
	if !slices.Equal(listed, checks.Names()) {
		t.Errorf("the page lists %v, want %v", listed, checks.Names())
	}
}
