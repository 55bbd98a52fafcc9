package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// The report has two pages. The rows of the README are measured more often than whole benchmarks,
// and perhaps on another machine. So they have a page of their own, and no section has two origins.
const (
	resultsName   = "RESULTS.md"
	headlinesName = "HEADLINES.md"
)

const introduction = "# Results of the benchmarks\n\n" +
	"Each section names the commit and the machine of its figures. " +
	"`go run ./bench/report -only NAME` measures one section again, and `-all` every section.\n" +
	"Without a flag, the command measures only the rows of the README, " +
	"which have [a page of their own](" + headlinesName + ").\n" +
	"If a benchmark has several rounds, its table shows their median. " +
	"A column named max or worst shows the largest value.\n" +
	"In the names of columns, M stands for a million, k for a thousand, p50 for the median, " +
	"and p99 for the 99th percentile.\n" +
	"Except in a short run, these benchmarks have the flag -full: %s.\n"

const headlinesIntroduction = "# The rows of the README\n\n" +
	"`go run ./bench/report` measures these rows. The first table sums them up, " +
	"and the sections after it have all their columns.\n" +
	"If a whole benchmark was measured last, its rows are in [the results](" + resultsName + ") instead.\n" +
	"Compare figures of the two pages only if they name the same machine.\n"

// prepare creates the two pages in a folder, or renews their introductions. It keeps the sections
// of the benchmarks that still exist, which are the keys of docs.
func prepare(folder string, docs map[string]string) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	exists := func(name string) bool {
		_, found := docs[name]
		return found
	}
	existsOrSumsUp := func(name string) bool { return exists(name) || name == headlines }
	resultsIntroduction := fmt.Sprintf(introduction, strings.Join(withFull(), ", "))
	return errors.Join(
		preparePage(filepath.Join(folder, resultsName), resultsIntroduction, exists),
		preparePage(filepath.Join(folder, headlinesName), headlinesIntroduction, existsOrSumsUp),
	)
}

// preparePage writes a page with an introduction, and those of its old sections that it keeps.
func preparePage(file, introduction string, keeps func(section string) bool) error {
	old, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	text := introduction
	parts := strings.Split(string(old), "\n## ")
	for _, part := range parts[1:] {
		name, section, _ := strings.Cut(part, "\n\n")
		if !keeps(name) {
			continue
		}
		// The results of earlier releases have one origin for all sections, in the introduction.
		if shared := originOf(parts[0]); shared != "" && originOf(section) == "" {
			section = withoutCommand(shared) + "\n\n" + section
		}
		text += heading(name) + section
	}
	return os.WriteFile(file, []byte(text), 0o644)
}

// update replaces or adds the sections and plots of the measured benchmarks in a folder. Each
// section begins with its origin.
func update(folder, origin string, all *results, docs map[string]string) error {
	for _, benchmark := range all.benchmarks() {
		section, err := drawSection(folder, benchmark, all, docs)
		if err != nil {
			return err
		}
		err = replaceSection(filepath.Join(folder, resultsName), benchmark, origin+"\n\n"+section)
		if err != nil {
			return err
		}
		// The new table has the rows of the README too, so their older figures go.
		if err := removeSection(filepath.Join(folder, headlinesName), benchmark); err != nil {
			return err
		}
	}
	return nil
}

// updateReadmeRows replaces or adds the section of a benchmark on the page of the headlines.
func updateReadmeRows(folder, origin, benchmark string, measured *results) error {
	rows, err := readmeTable(benchmark, measured)
	if err != nil {
		return err
	}
	link := fmt.Sprintf("[The results](%s#%s) explain the benchmark.", resultsName, strings.ToLower(benchmark))
	section := origin + "\n\n" + link + "\n\n" + rows
	return replaceSection(filepath.Join(folder, headlinesName), benchmark, section)
}
