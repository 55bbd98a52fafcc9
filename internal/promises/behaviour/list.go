package main

import (
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strings"
)

// The lists have lines of the form "RELEASE[,RELEASE…] PACKAGE [TEST…]: REASON". An indented line
// continues the one before.
const (
	correctedFile = "corrected.txt"
	brokenFile    = "broken.txt"
	leftOutFile   = "left_out.txt"
)

// entry is a line of a list.
type entry struct {
	packages string // a pattern
	test     string // or a file of tests; empty for all of the packages
}

type list []entry

// loadList returns the entries that a list has for the release with a name.
func loadList(file, name string) (list, error) {
	text, err := os.ReadFile(path.Join(folder, file))
	if err != nil {
		return nil, err
	}
	return parseList(file, string(text), name)
}

func parseList(file, text, name string) (entries list, err error) {
	unknown := func(name string) bool {
		return !slices.ContainsFunc(releases(), func(r release) bool { return r.name == name })
	}
	for line := range strings.SplitSeq(strings.ReplaceAll(text, "\n ", " "), "\n") {
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		subject, reason, _ := strings.Cut(line, ": ")
		words := strings.Fields(subject)
		lacksTest := len(words) == 2 && file != leftOutFile
		if len(words) < 2 || lacksTest || strings.TrimSpace(reason) == "" {
			err = errors.Join(err, fmt.Errorf("%s: %q: want RELEASE PACKAGE TEST: REASON", file, line))
			continue
		}

		names, packages, tests := strings.Split(words[0], ","), words[1], words[2:]
		if len(tests) == 0 {
			tests = []string{""}
		}
		switch lack := lackOf(file, strings.Join(strings.Fields(reason), " ")); {
		case lack != "":
			err = errors.Join(err, fmt.Errorf("%s: %q: %s", file, line, lack))
		case slices.ContainsFunc(names, unknown):
			err = errors.Join(err, fmt.Errorf("%s: %q names an unknown release", file, line))
		case slices.Contains(names, name):
			for _, test := range tests {
				entries = append(entries, entry{packages, test})
			}
		}
	}
	return entries, err
}

// lackOf returns what a reason must still say to excuse a failing test; empty if it says enough.
func lackOf(file, reason string) string {
	isBreaker := func(r release) bool { return strings.Contains(reason, "Broken by "+r.name) }
	switch {
	case file == correctedFile && !strings.Contains(reason, "No right program "):
		return `say why the old result was wrong, beginning with "No right program"; if one relies on it, mend the library`
	case file == brokenFile && !slices.ContainsFunc(releases(), isBreaker):
		return `name the release that wants the opposite, after "Broken by"; if there is none, mend the library`
	default:
		return ""
	}
}

// hasPackage reports whether the list names a package as a whole.
func (l list) hasPackage(pkg string) bool {
	return slices.ContainsFunc(l, func(e entry) bool { return e.test == "" && matches(e.packages, pkg) })
}

// testsOf returns the tests of a package that the list names.
func (l list) testsOf(pkg string) (tests []string) {
	for _, e := range l {
		if e.test != "" && matches(e.packages, pkg) {
			tests = append(tests, e.test)
		}
	}
	return tests
}

// matching returns the packages that match any of some patterns.
func matching(packages []string, patterns ...string) (found []string) {
	for _, pkg := range packages {
		if slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, pkg) }) {
			found = append(found, pkg)
		}
	}
	return found
}

// matches reports whether a pattern such as ./saga or connect/... names a package.
func matches(pattern, pkg string) bool {
	pattern = path.Clean(pattern)
	if prefix, is := strings.CutSuffix(pattern, "..."); is {
		return strings.HasPrefix(pkg+"/", prefix)
	}
	return pattern == pkg
}
