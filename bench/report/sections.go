package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// A line of origin says when, where and how figures were measured. It begins with one of these.
const (
	originBegins      = "Measured "
	quickOriginBegins = "**A short run, which shows the form of the results. Its figures are not reliable.** "
)

// A document has the figures of a page between the lines excerptBegins and excerptEnds.
func excerptBegins(page string) string {
	return "<!-- figures of bench/" + page + ", written by go run ./bench/report -->\n"
}

const excerptEnds = "<!-- end of the figures -->\n"

func heading(benchmark string) string { return "\n## " + benchmark + "\n\n" }

// cutSection cuts the results around the text under the heading of a benchmark. Without that heading, before is all of them.
func cutSection(text, benchmark string) (before, section, after string) {
	before, section, _ = strings.Cut(text, heading(benchmark))
	if next := strings.Index(section, "\n## "); next >= 0 {
		return before, section[:next], section[next:]
	}
	return before, section, ""
}

// replaceSection replaces the text under the heading of one benchmark in the results, or adds both at the end.
func replaceSection(file, benchmark, section string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, _, after := cutSection(string(text), benchmark)
	return os.WriteFile(file, []byte(before+heading(benchmark)+section+after), 0o644)
}

// removeSection removes the heading of one benchmark and its text from a page, if they are there.
func removeSection(file, benchmark string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, _, after := cutSection(string(text), benchmark)
	return os.WriteFile(file, []byte(before+after), 0o644)
}

// originOf returns the first line of origin in a text; "" if it has none.
func originOf(text string) string {
	for line := range strings.SplitSeq(text, "\n") {
		if strings.HasPrefix(line, originBegins) || strings.HasPrefix(line, quickOriginBegins) {
			return line
		}
	}
	return ""
}

// excerpt returns the headlines for the README, with their origin. But for the path of the chart,
// all its lines are lines of their page.
func excerpt(page string) string {
	_, section, _ := cutSection(page, headlines)
	return strings.Replace(section, "](", "]("+usual+"/", 1)
}

// replaceExcerpt replaces the figures in a document by those of a file of results.
func replaceExcerpt(file, resultsFile string, choose func(results string) string) error {
	results, err := os.ReadFile(resultsFile)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	firstLine := excerptBegins(filepath.Base(resultsFile))
	before, rest, begins := strings.Cut(string(text), firstLine)
	_, after, ends := strings.Cut(rest, excerptEnds)
	if !begins || !ends {
		return fmt.Errorf("%s has no place for figures: want the lines\n%s%s", file, firstLine, excerptEnds)
	}
	return os.WriteFile(file, []byte(before+firstLine+"\n"+choose(string(results))+"\n"+excerptEnds+after), 0o644)
}
