package driver_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/internal/vet/driver"
)

const root = "../../.."

// noPart replaces the function of a registration. It keeps the arguments, so that no variable is unused.
const noPart = "func(...any) entity.Part { return entity.Part{} }"

func loadRight(t *testing.T, dir string, patterns ...string) *driver.Program {
	t.Helper()
	program, err := driver.Load(driver.Config{Dir: dir, Tests: true}, patterns...)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range check(t, program) {
		t.Error(r.Format(""))
	}
	return program
}

func check(t *testing.T, program *driver.Program) []driver.Report {
	t.Helper()
	reports, err := program.Check()
	if err != nil {
		t.Fatal(err)
	}
	return reports
}

func TestManualAndBenchmarksHaveNoReport(t *testing.T) {
	slowtest.Costly(t)
	loadRight(t, root, "./systemtest/manual/...", "./bench", "./bench/survey")
}

func TestExamplesHaveNoReport(t *testing.T) {
	slowtest.Costly(t)
	loadRight(t, root+"/examples", "./...")
}

// TestDeletedPartsAreReportedAndRestored deletes each registration of the example programs in turn,
// in memory.
func TestDeletedPartsAreReportedAndRestored(t *testing.T) {
	slowtest.Costly(t)
	examples, _ := filepath.Abs(root + "/examples")
	program := loadRight(t, examples, "./...")
	replace := func(file string, text []byte) {
		if err := program.Replace(map[string][]byte{file: text}); err != nil {
			t.Fatal(err)
		}
	}

	var deleted, reported, fixable, restored int
	files, _ := filepath.Glob(examples + "/*/*.go")
	for _, file := range slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") }) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, span := range registrations(t, text) {
			part := string(text[span[0]:span[1]])
			replace(file, slices.Concat(text[:span[0]], []byte(noPart), text[span[1]:]))
			deleted++
			reports := check(t, program)
			if len(reports) == 1 && reports[0].Check == "unlisted" {
				reported++
			} else {
				t.Logf("%s: %d reports without %s", file, len(reports), part)
			}
			if text[span[1]+1] == ')' { // only commands and collections have no arguments
				fixable++
				fixed, err := program.Fix(reports)
				if err != nil {
					t.Fatal(err)
				}
				if strings.Contains(string(fixed[file]), part) {
					restored++
				}
			}
			replace(file, text)
		}
	}
	t.Logf("%d of %d are reported, and %d of %d are restored", reported, deleted, restored, fixable)
	if fixable == 0 || reported*100 < deleted*95 || restored*100 < fixable*90 {
		t.Error("want 95 % reported, and 90 % of the commands and collections restored")
	}
}

// registrations returns where the functions begin and end in the calls that make a part.
func registrations(t *testing.T, text []byte) (spans [][2]int) {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, "", text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	offset := files.File(file.Pos()).Offset
	makesPart := regexp.MustCompile(`^(entity\.(Applies|Answers|Calls|Provide)\b|saga\.New$|\w+\.Part$)`)
	for n := range ast.Preorder(file) {
		call, ok := n.(*ast.CallExpr)
		if ok && makesPart.Match(text[offset(call.Pos()):offset(call.Lparen)]) {
			spans = append(spans, [2]int{offset(call.Pos()), offset(call.Lparen)})
		}
	}
	return spans
}
