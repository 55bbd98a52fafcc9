package main

import (
	"fmt"
	"go/ast"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// drawSection writes the plots of a benchmark to a folder, and returns the text of its section.
func drawSection(folder, benchmark string, all *results, docs map[string]string) (string, error) {
	var text strings.Builder
	fmt.Fprintln(&text, docs[benchmark])
	for _, p := range plots() {
		if p.benchmark != benchmark {
			continue
		}
		if err := os.WriteFile(filepath.Join(folder, p.file), []byte(p.draw(all)), 0o644); err != nil {
			return "", err
		}
		fmt.Fprintf(&text, "![%s](%s)\n\n", p.title, p.file)
	}
	return text.String() + table(all.of(benchmark)), nil
}

// table returns a table with a line for each row. A single row becomes a table with a line for each metric.
func table(rows []*row) string {
	if len(rows) != 1 {
		return wideTable(rows)
	}
	var text strings.Builder
	fmt.Fprintf(&text, "| %s |\n|---|---|\n", strings.TrimSpace(rows[0].part+" |"))
	for _, unit := range units(rows) {
		fmt.Fprintf(&text, "| %s | %s |\n", plain(unit), rows[0].text(unit))
	}
	return text.String()
}

// wideTable returns a table with a line for each row, and a column for each metric.
func wideTable(rows []*row) string {
	var text strings.Builder
	names := units(rows)
	text.WriteString("| |")
	for _, unit := range names {
		fmt.Fprintf(&text, " %s |", plain(unit))
	}
	fmt.Fprintf(&text, "\n|---|%s\n", strings.Repeat("---|", len(names)))
	for _, r := range rows {
		fmt.Fprintf(&text, "| %s |", r.part)
		for _, unit := range names {
			fmt.Fprintf(&text, " %s |", r.text(unit))
		}
		text.WriteString("\n")
	}
	return text.String()
}

// cell reads a value back from the wide table of a section.
func cell(section, part, unit string) (value float64, found bool) {
	column := -1
	for line := range strings.SplitSeq(section, "\n") {
		cells := strings.Split(line, "|")
		switch {
		case strings.HasPrefix(line, "| |"):
			column = slices.Index(cells, " "+plain(unit)+" ")
		case strings.HasPrefix(line, "| "+part+" |") && 0 <= column && column < len(cells):
			value, err := strconv.ParseFloat(strings.TrimSpace(cells[column]), 64)
			return value, err == nil
		}
	}
	return 0, false
}

// plain returns a unit with spaces, which units of benchmarks cannot have.
func plain(unit string) string { return strings.ReplaceAll(unit, "-", " ") }

// comments returns the comments of the functions with a prefix in the files that match a pattern, as Markdown.
func comments(pattern, prefix string) (map[string]string, error) {
	files, err := filepath.Glob(pattern)
	if err != nil {
		return nil, err
	}
	docs := map[string]string{}
	for _, file := range files {
		parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, d := range parsed.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && strings.HasPrefix(f.Name.Name, prefix) {
				text := new(comment.Parser).Parse(f.Doc.Text())
				docs[strings.TrimPrefix(f.Name.Name, prefix)] = string(new(comment.Printer).Markdown(text))
			}
		}
	}
	return docs, nil
}
