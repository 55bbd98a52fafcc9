package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// unreliable has a sound benchmark, one that fails in its second round, and one that crashes after
// its first row. A fourth has rows of the README among others.
const unreliable = `package unreliable

import (
	"os"
	"testing"
)

func BenchmarkSound(b *testing.B) { b.ReportMetric(7, "things") }

func BenchmarkDurable(b *testing.B) {
	for _, callers := range []string{"1", "64", "1024"} {
		b.Run("commands/callers="+callers, BenchmarkSound)
		b.Run("orders/callers="+callers, BenchmarkSound)
	}
}

func BenchmarkLate(b *testing.B) {
	if err := os.Mkdir("has run", 0o700); err != nil {
		b.Fatal("this is the second round")
	}
}

func BenchmarkCrashing(b *testing.B) {
	b.Run("first", func(*testing.B) {})
	os.Exit(3)
}
`

func unreliableSuite(t *testing.T, rounds int, benchmarks ...string) suite {
	t.Helper()
	folder := t.TempDir()
	files := map[string]string{"go.mod": "module unreliable\n", "unreliable_test.go": unreliable}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return suite{folder, benchmarks, []string{"-test.benchtime=1x"}, rounds}
}

func TestBenchmarkIsSavedBeforeTheNextBegins(t *testing.T) {
	chosen := unreliableSuite(t, 1, "Sound", "Late")
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var saved []string
	save := func(name string, _ *results, _ time.Duration) error {
		saved = append(saved, name)
		interrupt()
		return nil
	}
	var err error
	withoutOutput(t, func() { _, err = measure(ctx, []suite{chosen}, 1, save) })
	if !errors.Is(err, context.Canceled) || !slices.Equal(saved, []string{"Sound"}) {
		t.Errorf("saved %q and got %v, want Sound and the interruption", saved, err)
	}
}

func TestFailedBenchmarksLoseOnlyTheirOwnFigures(t *testing.T) {
	chosen := unreliableSuite(t, 3, "Crashing", "Late", "Sound")
	all := &results{}
	save := func(_ string, measured *results, _ time.Duration) error {
		all.rows = append(all.rows, measured.rows...)
		return nil
	}
	var failed []string
	var err error
	withoutOutput(t, func() { failed, err = measure(t.Context(), []suite{chosen}, 1, save) })
	if err != nil {
		t.Fatal(err)
	}

	if got := all.benchmarks(); !slices.Equal(got, []string{"Sound"}) {
		t.Errorf("the results have %q, want only Sound", got)
	}
	if got := all.row("Sound", "").metrics["things"]; !slices.Equal(got, []float64{7, 7, 7}) {
		t.Errorf("Sound has the figures %v, want those of three rounds", got)
	}
	if err := (plan{}).failure(failed); err == nil || !strings.HasSuffix(err.Error(), "-only Crashing,Late") {
		t.Errorf("got the error %v, want the flag that repeats both failed benchmarks", err)
	}
}

// withoutOutput discards what f prints: go test would take a line with FAIL for its own, and a reader
// the failures that a test causes for real ones.
func withoutOutput(t *testing.T, f func()) {
	t.Helper()
	null, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer null.Close()
	defer func(stdout, stderr *os.File) { os.Stdout, os.Stderr = stdout, stderr }(os.Stdout, os.Stderr)
	os.Stdout, os.Stderr = null, null
	f()
}
