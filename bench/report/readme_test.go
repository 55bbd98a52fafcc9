package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFlagsChooseTheRowsAndTheRounds(t *testing.T) {
	for line, want := range map[string]plan{
		"":                    {readme: true, rounds: 3},
		"-rounds 7":           {readme: true, rounds: 7},
		"-readme -only Flink": {readme: true, rounds: 3},
		"-all":                {rounds: 5},
		"-quick":              {rounds: 5},
		"-cost":               {rounds: 5},
		"-only Flink":         {rounds: 5},
	} {
		got, err := parsePlan(strings.Fields(line))
		if err != nil || got.readme != want.readme || got.rounds != want.rounds {
			t.Errorf("%q: got %+v, %v, want %+v", line, got, err, want)
		}
	}
	for _, line := range []string{"-rounds 0", "-all -only Flink", "-all -readme"} {
		if _, err := parsePlan(strings.Fields(line)); err == nil {
			t.Errorf("%q: got no error", line)
		}
	}
}

func TestPlainReportRunsOnlyTheBenchmarksOfTheReadme(t *testing.T) {
	t.Chdir("../..")
	chosen, _, err := plan{readme: true, quick: true, rounds: 3}.choose()
	must(t, err)
	var got, args []string
	for _, s := range chosen {
		got = append(got, s.benchmarks...)
		args = append(args, s.args...)
	}
	want := []string{
		"Flink", "FlinkWindows", "KafkaStreams", "Journal", "Answers", "Carts", "Durable", "Sagas", "Transfers",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if want := "-loads=three_calls/callers=1"; !slices.Contains(args, want) {
		t.Errorf("got the flags %q, want %s", args, want)
	}
}

func TestOnlyTheSubBenchmarksOfTheReadmeRun(t *testing.T) {
	chosen := forReadme([]suite{unreliableSuite(t, 1, "Durable", "Sound")})
	var got []string
	save := func(_ string, measured *results, _ time.Duration) error {
		for _, r := range measured.rows {
			got = append(got, r.part)
		}
		return nil
	}
	withoutOutput(t, func() {
		_, err := measure(t.Context(), chosen, 1, save)
		must(t, err)
	})
	if want := []string{"commands, callers=1", "commands, callers=64"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRowsOfTheReadmeHaveTheirOwnPageUntilTheWholeBenchmarkRuns(t *testing.T) {
	dir := compared(t)
	page := func(name string) string {
		must(t, publish(dir))
		return read(t, filepath.Join(dir, name))
	}
	resultsBefore := page(resultsName)
	later := &results{}
	for _, ratio := range []float64{8, 0.25} { // the second run replaces the first
		later.row("Journal", "callers=64").metrics["x-sqlite"] = []float64{ratio}
		must(t, updateReadmeRows(dir, "Measured later.", "Journal", later))
	}
	must(t, prepare(dir, map[string]string{
		"Durable": "", "Carts": "", "Sagas": "", "Transfers": "", "Journal": "",
		"Flink": "", "FlinkWindows": "", "KafkaStreams": "", "Answers": "",
	}))
	if got := page(resultsName); got != resultsBefore {
		t.Errorf("the results became\n%swant\n%s", got, resultsBefore)
	}
	const want = "Measured later.\n\n[The results](RESULTS.md#journal) explain the benchmark.\n\n" +
		"| | x sqlite |\n|---|---|\n| callers=64 | 0.25 |\n"
	if _, got, _ := cutSection(page(headlinesName), "Journal"); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	wantParts(t, page(headlinesName), "SQLite | 0.25 |", "Flink | 2 |", "Row 6: Measured later.")

	later.row("Journal", "callers=1").metrics["x-sqlite"] = []float64{1}
	later.row("Journal", "callers=64").metrics["x-sqlite"] = []float64{3}
	must(t, update(dir, "Measured last.", later, nil))
	wantParts(t, page(headlinesName), "SQLite | 3 |", "Row 6: Measured last.")
	if got := page(headlinesName); strings.Contains(got, "0.25") {
		t.Errorf("the older figure has stayed:\n%s", got)
	}
}

func TestEachSectionOfThePublishedPagesHasOneOrigin(t *testing.T) {
	for _, page := range []string{resultsName, headlinesName} {
		sections := strings.Split(read(t, filepath.Join("..", page)), "\n## ")[1:]
		if len(sections) == 0 {
			t.Errorf("%s has no section", page)
		}
		for _, section := range sections {
			name, _, _ := strings.Cut(section, "\n")
			if page == headlinesName && name == headlines {
				continue // it sums up other sections, and names the origin of each
			}
			if origins := strings.Count(section, "\n"+originBegins); origins != 1 {
				t.Errorf("%s: the section %s has %d lines of origin, want 1", page, name, origins)
			}
		}
	}
}

func TestPublishedHeadlinesFollowFromThePublishedTables(t *testing.T) {
	dir := t.TempDir()
	for _, page := range []string{resultsName, headlinesName} {
		must(t, os.WriteFile(filepath.Join(dir, page), []byte(read(t, filepath.Join("..", page))), 0o600))
	}
	if missing, err := writeHeadlines(dir); missing != "" || err != nil {
		t.Fatalf("the tables lack %q (%v)", missing, err)
	}
	got := read(t, filepath.Join(dir, headlinesName))
	if got != read(t, filepath.Join("..", headlinesName)) {
		t.Errorf("%s differs from what the report would write:\n%s", headlinesName, got)
	}
}

func TestMissingRowOfTheReadmeIsAFailure(t *testing.T) {
	half := &results{}
	half.row("Durable", "commands, callers=1").metrics["sheaf/dbos"] = []float64{1}
	if err := updateReadmeRows(compared(t), "Measured later.", "Durable", half); err == nil {
		t.Error("got no error")
	}
}

func TestEachKeptSectionNamesItsOrigin(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, resultsName)
	const old = "# All\n\nMeasured first.\n\n## A\n\na\n\n## Gone\n\ng\n\n## B\n\nMeasured later.\n\nb\n"
	must(t, os.WriteFile(file, []byte(old), 0o600))
	for range 2 {
		must(t, prepare(dir, map[string]string{"A": "", "B": ""}))
	}
	const want = ".\n\n## A\n\nMeasured first.\n\na\n\n## B\n\nMeasured later.\n\nb\n"
	if got := read(t, file); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want the end %q", got, want)
	}
}

func wantParts(t *testing.T, got string, parts ...string) {
	t.Helper()
	for _, want := range parts {
		if !strings.Contains(got, want) {
			t.Errorf("got\n%swant %q", got, want)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
