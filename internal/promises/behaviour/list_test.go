package main

import (
	"os"
	"slices"
	"testing"
)

func TestListGivesEachReleaseItsEntries(t *testing.T) {
	const text = "# comment\n\nv0.5.0,v0.6.0 a/... TestA:\n  why\nv0.6.0 a TestB: why\nv0.5.0 b: why\n"
	got, err := parseList(leftOutFile, text, "v0.5.0")
	if want := (list{{"a/...", "TestA"}, {"b", ""}}); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v (%v), want %v", got, err, want)
	}
}

func TestCorrectedResultNeedsAReleaseATestAndAReason(t *testing.T) {
	for _, line := range []string{"v0.5.0 a TestA", "v0.5.0 a TestA:  ", "v0.5.0 a: why", "v0.5 a TestA: why"} {
		if _, err := parseList(correctedFile, line, "v0.6.0"); err == nil {
			t.Errorf("%q: got no error", line)
		}
	}
}

func TestFailingTestNeedsMoreThanAChange(t *testing.T) {
	for _, c := range []struct {
		file, reason string
		entries      int
	}{
		{correctedFile, "it has changed", 0},
		{correctedFile, "it has changed. No right\n  program relies on it", 2},
		{brokenFile, "it has changed. No right program relies on it", 0},
		{brokenFile, "it has changed. Broken by this release", 0},
		{brokenFile, "it has changed. Broken by v0.6.0, whose TestC wants that", 2},
	} {
		got, err := parseList(c.file, "v0.5.0 a TestA\n  TestB: "+c.reason, "v0.5.0")
		if len(got) != c.entries || (err == nil) != (c.entries > 0) {
			t.Errorf("%s, %q: got %v (%v), want %d entries", c.file, c.reason, got, err, c.entries)
		}
	}
}

// The check itself needs the history of the repository, and runs only at night.
func TestListsAreWellFormed(t *testing.T) {
	for _, file := range []string{correctedFile, brokenFile, leftOutFile} {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if entries, err := parseList(file, string(text), "v0.6.0"); err != nil || len(entries) == 0 {
			t.Errorf("%s has %d entries: %v", file, len(entries), err)
		}
	}
}

func TestPatternsNameWholeFolders(t *testing.T) {
	got := matching([]string{".", "a", "a/b", "ab", "c", "c/d"}, "a/...", "./c")
	if want := []string{"a", "a/b", "c"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
