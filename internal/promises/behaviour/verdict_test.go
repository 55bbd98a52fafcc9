package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// The results come from the real go command, since the verdict depends on the form of its output.
func TestExactlyTheCorrectedTestsMayFail(t *testing.T) {
	slowtest.Mark(t, "builds programs")
	const subtests = `t.Run("x", (*testing.T).Fail); t.Run("y", (*testing.T).Fail)`
	for name, c := range map[string]struct{ body, corrected, leftOut, pattern, want string }{
		"passes":           {want: "<nil>"},
		"unlisted":         {body: "t.Fail()", want: "p TestA: no longer passes"},
		"listed":           {body: "t.Fail()", corrected: "TestA", want: "<nil>"},
		"listed passes":    {corrected: "TestA", want: "p TestA: passes, but is in " + failingFiles},
		"listed is absent": {corrected: "TestA/z", want: "p TestA/z: has not run, but is in " + failingFiles},
		"listed panics":    {body: "panic(1)", corrected: "TestA", want: "p: has ended before all its tests had run"},
		"other subtest":    {body: subtests, corrected: "TestA/x", want: "p TestA/y: no longer passes"},
		"left out":         {body: subtests, leftOut: "TestA/x TestA/y", want: "<nil>"},
		"no build":         {body: "gone()", want: "p: does not compile"},
		"all skip":         {body: "t.Skip()", want: "p: no test has run"},
		"none matches":     {pattern: "Other", want: "no test has run"},
	} {
		t.Run(name, func(t *testing.T) {
			tree := t.TempDir()
			for file, text := range map[string]string{
				"go.mod":    "module p",
				"p_test.go": `package p; import "testing"; func TestA(t *testing.T) {` + c.body + "}",
			} {
				if err := os.WriteFile(filepath.Join(tree, file), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			got, err := goTest(t.Context(), run{tree: tree, pkg: ".", leftOut: strings.Fields(c.leftOut)}, c.pattern)
			if err != nil {
				t.Fatal(err)
			}
			v := judge("p", got, strings.Fields(c.corrected), c.pattern == "")
			if fmt.Sprint(v.err()) != c.want {
				t.Errorf("got %v, want %s\n%s", v.err(), c.want, v.output)
			}
		})
	}
}
