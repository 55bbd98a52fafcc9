package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

const resultsName = "RESULTS.md"

const introduction = "# Results of the benchmarks\n\n" +
	"Each section names the commit and the machine of its figures. " +
	"`go run ./bench/report -only NAME` measures one section again, and `-all` every section.\n" +
	"Without a flag, the command measures only the rows of the README, " +
	"and puts them into a second table of their section.\n" +
	"If a benchmark has several rounds, its table shows their median. " +
	"A column named max or worst shows the largest value.\n" +
	"In the names of columns, M stands for a million, k for a thousand, p50 for the median, " +
	"and p99 for the 99th percentile.\n" +
	"Except in a short run, these benchmarks have the flag -full: %s.\n"

// prepare creates the results in a folder, or renews their introduction. It keeps the sections of
// the benchmarks that still exist, which are the keys of docs.
func prepare(folder string, docs map[string]string) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	file := filepath.Join(folder, resultsName)
	old, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	text := fmt.Sprintf(introduction, strings.Join(withFull(), ", "))
	parts := strings.Split(string(old), "\n## ")
	for _, part := range parts[1:] {
		name, section, _ := strings.Cut(part, "\n\n")
		if _, exists := docs[name]; !exists && name != headlines {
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
	}
	return nil
}

// updateReadmeRows replaces or adds the rows of the README in the section of a benchmark, and
// leaves the rest of the section as it is. A new section begins with doc.
func updateReadmeRows(folder, origin, benchmark string, measured *results, doc string) error {
	rows, err := readmeTable(benchmark, measured)
	if err != nil {
		return err
	}
	file := filepath.Join(folder, resultsName)
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	_, section, _ := cutSection(string(text), benchmark)
	kept, _, _ := strings.Cut(section, readmeHeading)
	return replaceSection(file, benchmark, cmp.Or(kept, doc)+readmeHeading+origin+"\n\n"+rows)
}
