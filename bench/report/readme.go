package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// forReadme leaves only the rows of the headlines in the suites. Each benchmark becomes a suite.
func forReadme(all []suite) (chosen []suite) {
	for _, s := range all {
		for _, name := range s.benchmarks {
			paths := readmePaths(name)
			if len(paths) == 0 {
				continue
			}
			// Of two flags -test.bench the last counts, so this one replaces that of runOne.
			args := append(slices.Clone(s.args), "-test.bench="+benchPattern(name, paths))
			if s.folder == durableFolder {
				// These benchmarks measure before they begin a sub-benchmark.
				args = append(args, "-loads="+strings.Join(paths, ","))
			}
			chosen = append(chosen, suite{s.folder, []string{name}, args, s.rounds})
		}
	}
	return chosen
}

// readmePaths returns the sub-benchmarks that the headlines need, as go test names them.
func readmePaths(benchmark string) (paths []string) {
	for _, h := range allHeadlines() {
		if h.benchmark == benchmark {
			paths = append(paths, strings.NewReplacer(", ", "/", " ", "_").Replace(h.part))
		}
	}
	return paths
}

// benchPattern matches exactly some sub-benchmarks: callers=1, but not callers=1024.
func benchPattern(benchmark string, paths []string) string {
	var patterns []string
	for _, path := range paths {
		name := regexp.QuoteMeta("Benchmark" + benchmark + "/" + path)
		patterns = append(patterns, "^"+strings.ReplaceAll(name, "/", "$/^")+"$")
	}
	return strings.Join(patterns, "|")
}

// readmeTable returns the table of a benchmark, which must have all figures of its headlines. To go
// test, a pattern that matches nothing is no failure.
func readmeTable(benchmark string, measured *results) (string, error) {
	rows := wideTable(measured.of(benchmark))
	for _, h := range allHeadlines() {
		if _, found := cell(rows, h.part, h.unit); h.benchmark == benchmark && !found {
			return "", fmt.Errorf("it has measured no %s in the row %q", h.unit, h.part)
		}
	}
	return rows, nil
}

// latestRows returns the section of a benchmark that the headlines use, from the texts of the two
// pages. A run of the whole benchmark removes its section from the page of the headlines, so a
// section there is never the older one.
func latestRows(benchmark, headlinesPage, resultsPage string) string {
	_, section, _ := cutSection(headlinesPage, benchmark)
	if section == "" {
		_, section, _ = cutSection(resultsPage, benchmark)
	}
	return section
}
