package main

import (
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

func TestPatternsNameWholeFolders(t *testing.T) {
	got := matching([]string{".", "a", "a/b", "ab", "c", "c/d"}, "a/...", "./c")
	if want := []string{"a", "a/b", "c"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
