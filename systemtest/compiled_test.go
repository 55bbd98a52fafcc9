//go:build slow

package systemtest_test

import (
	"os/exec"
	"path"
	"strings"
	"testing"
)

// TestProgramsCompileLittleOfTheEngine counts the functions that Go compiles in a program's package,
// and so again after each edit of it. The bounds are about a twentieth above the counts.
func TestProgramsCompileLittleOfTheEngine(t *testing.T) {
	for _, c := range []struct {
		folder string // in testdata/compiled
		most   int
		opens  bool // it calls Open, and so needs the loops of a vnode
	}{
		{"handler", 210, false},
		{"app", 520, false},
		{"open", 1990, true},
		{"twice", 3580, true},
		{"entities", 2270, true},
		{"sagas", 910, false},
	} {
		t.Run(c.folder, func(t *testing.T) {
			byType, all := compiledIn(t, "./testdata/compiled/"+c.folder)
			t.Logf("it compiles %d functions", all)
			if byType["sheaf.Instance"] == 0 {
				t.Fatalf("found no method of sheaf.Instance among %v", byType)
			}
			if has := byType["vnode.Actor"] > 0; has != c.opens {
				t.Errorf("it compiles vnode.Actor: %t, want %t", has, c.opens)
			}
			if all > c.most {
				t.Errorf("want at most %d: see \"Generic and ordinary code\" in docs/internals/architecture.md\n%v",
					c.most, byType)
			}
		})
	}
}

// TestProgramsInlineTheStepsOfEachEvent: a program that imports only package sheaf must not call
// the smallest functions of the typed loops; see setup.go.
func TestProgramsInlineTheStepsOfEachEvent(t *testing.T) {
	symbols := symbolsOf(t, "./testdata/compiled/open")
	for name, want := range map[string]bool{"(*actorCore).receive": true, "hashWord": false, "tagOf": false} {
		if got := strings.Contains(symbols, " U "+module+"/vnode."+name+"\n"); got != want {
			t.Errorf("it calls vnode.%s: %t, want %t", name, got, want)
		}
	}
}

// symbolsOf lists the symbols in the object file of a package.
func symbolsOf(t *testing.T, pkg string) string {
	run := func(args ...string) string {
		var stderr strings.Builder
		cmd := exec.CommandContext(t.Context(), "go", args...)
		cmd.Stderr = &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("go %v: %v\n%s", args, err, &stderr)
		}
		return strings.TrimSpace(string(out))
	}
	return run("tool", "nm", run("list", "-export", "-f", "{{.Export}}", pkg))
}

// compiledIn counts the functions of a package, and those of each generic type.
func compiledIn(t *testing.T, pkg string) (byType map[string]int, all int) {
	byType = map[string]int{}
	for line := range strings.Lines(symbolsOf(t, pkg)) {
		_, function, isCode := strings.Cut(line, " T ")
		if !isCode {
			continue
		}
		all++
		if name, _, generic := strings.Cut(function, "["); generic {
			byType[strings.Replace(path.Base(name), "(*", "", 1)]++
		}
	}
	return byType, all
}
