package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// results is what go test has said about one package. The empty name stands for the package itself.
type results struct {
	outcome map[string]string // by test: pass, fail or skip; run if it has not ended
	output  map[string][]byte // by test

	unbuilt  bool // the package does not compile
	finished bool // all tests have had their turn, which a panic or a time-out prevents
}

// run is one go test of a package in a tree.
type run struct {
	subject   string // as the verdict names it
	tree, pkg string
	env       []string // further variables

	leftOut, failing []string // tests
}

// goTest runs the tests that match a pattern. Slow tests run too.
func goTest(ctx context.Context, r run, pattern string) (results, error) {
	flags, err := exec.CommandContext(ctx, "go", "env", "GOFLAGS").Output()
	if err != nil {
		return results{}, err
	}
	cmd := exec.CommandContext(ctx, "go", "test", "-json", "-count=1", "-vet=off", "-tags=slow",
		"-timeout=40m", "-run="+pattern, "-skip="+exactly(r.leftOut))
	cmd.Dir = filepath.Join(r.tree, r.pkg)

	// These flags must also reach the go commands that tests start.
	shared := "GOFLAGS=" + strings.TrimSpace(string(flags)) + " -trimpath -buildvcs=false"
	cmd.Env = append(os.Environ(), shared, "SHEAF_TEST_SLOW=1")
	cmd.Env = append(cmd.Env, r.env...)

	out, err := cmd.CombinedOutput()
	if _, failed := errors.AsType[*exec.ExitError](err); failed {
		err = ctx.Err() // unless it was interrupted, the results say why
	}
	return parseResults(out), err
}

// exactly returns the pattern of go test for some tests and subtests.
func exactly(tests []string) string {
	var patterns []string
	for _, test := range tests {
		patterns = append(patterns, "^"+strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")+"$")
	}
	return strings.Join(patterns, "|")
}

func parseResults(out []byte) results {
	r := results{outcome: map[string]string{}, output: map[string][]byte{}}
	for line := range bytes.Lines(out) {
		var event struct{ Action, Test, Output string }
		if json.Unmarshal(line, &event) != nil {
			event.Output = string(line) // a message of the go command
		}
		r.output[event.Test] = append(r.output[event.Test], event.Output...)
		switch event.Action {
		case "run", "pass", "fail", "skip":
			r.outcome[event.Test] = event.Action
		case "build-fail":
			r.unbuilt = true
		}
		if event.Test == "" && (event.Output == "PASS\n" || event.Output == "FAIL\n") {
			r.finished = true
		}
	}
	return r
}

// hasFailedSubtest reports whether a test has one.
func (r results) hasFailedSubtest(test string) bool {
	for name, outcome := range r.outcome {
		if outcome == "fail" && strings.HasPrefix(name, test+"/") {
			return true
		}
	}
	return false
}
