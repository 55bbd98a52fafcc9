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
	"strings"
)

// The README has the figures between these two lines.
const (
	excerptBegins = "<!-- figures of bench/RESULTS.md, written by go run ./bench/report -->\n"
	excerptEnds   = "<!-- end of the figures -->\n"
)

// write writes the results and their plots to a folder.
func write(folder, origin string, all *results, docs map[string]string) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return err
	}
	var text strings.Builder
	fmt.Fprintf(&text, "# Results of the benchmarks\n\n%s\n\n", origin)
	text.WriteString("Where a benchmark ran in several rounds, the median is shown, and of the longest times (max, worst) the longest.\n")
	text.WriteString("Except in a short run, Throughput, Latency, Lifecycle, Watched and Cost run with -full. The others run without it.\n")
	var last string
	for _, r := range all.rows {
		if r.benchmark == last {
			continue
		}
		last = r.benchmark
		fmt.Fprintf(&text, "\n## %s\n\n%s\n", last, docs[last])
		for _, p := range plots() {
			if p.benchmark != last {
				continue
			}
			if err := os.WriteFile(filepath.Join(folder, p.file), []byte(p.draw(all)), 0o644); err != nil {
				return err
			}
			fmt.Fprintf(&text, "![%s](%s)\n\n", p.title, p.file)
		}
		text.WriteString(table(all.of(last)))
	}
	return os.WriteFile(filepath.Join(folder, "RESULTS.md"), []byte(text.String()), 0o644)
}

// table returns a table with a line for each row. A single row becomes a table with a line for each metric.
func table(rows []*row) string {
	var text strings.Builder
	names := units(rows)
	if len(rows) == 1 {
		text.WriteString("| | |\n|---|---|\n")
		for _, unit := range names {
			fmt.Fprintf(&text, "| %s | %s |\n", plain(unit), rows[0].text(unit))
		}
		return text.String()
	}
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

// plain returns a unit with spaces, which units of benchmarks cannot have.
func plain(unit string) string { return strings.ReplaceAll(unit, "-", " ") }

// comments returns the comments of all benchmarks in some files, as Markdown.
func comments(patterns ...string) (map[string]string, error) {
	docs := map[string]string{}
	for _, pattern := range patterns {
		files, err := filepath.Glob(pattern)
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments|parser.SkipObjectResolution)
			if err != nil {
				return nil, err
			}
			for _, d := range parsed.Decls {
				if f, ok := d.(*ast.FuncDecl); ok && strings.HasPrefix(f.Name.Name, "Benchmark") {
					text := new(comment.Parser).Parse(f.Doc.Text())
					docs[strings.TrimPrefix(f.Name.Name, "Benchmark")] = string(new(comment.Printer).Markdown(text))
				}
			}
		}
	}
	return docs, nil
}

// replaceSection replaces the text under the heading of one benchmark in the results.
func replaceSection(file, benchmark, section string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	heading := "\n## " + benchmark + "\n\n"
	before, rest, found := strings.Cut(string(text), heading)
	if !found {
		return fmt.Errorf("%s has no section %s", file, benchmark)
	}
	if next := strings.Index(rest, "\n## "); next >= 0 {
		section += rest[next:]
	}
	return os.WriteFile(file, []byte(before+heading+section), 0o644)
}

// excerpt returns the headline figures that the README shows. All its lines are also in RESULTS.md.
func excerpt(origin string, all *results) string {
	headlines := func(benchmark string, parts ...string) string {
		return table(slices.DeleteFunc(all.of(benchmark), func(r *row) bool { return !slices.Contains(parts, r.part) }))
	}
	return origin + "\n\n" +
		headlines("Peers", "Sheaf, events from a source", "Sheaf, events from Send", "map, not durable", "map and bbolt") + "\n" +
		headlines("Latency", "idle, Get", "idle, Send until sealed", "busy, Get", "busy, Send until sealed")
}

// replaceExcerpt replaces the figures in a document.
func replaceExcerpt(file, figures string) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	before, rest, begins := strings.Cut(string(text), excerptBegins)
	_, after, ends := strings.Cut(rest, excerptEnds)
	if !begins || !ends {
		return fmt.Errorf("%s has no place for figures: want the lines\n%s%s", file, excerptBegins, excerptEnds)
	}
	return os.WriteFile(file, []byte(before+excerptBegins+"\n"+figures+"\n"+excerptEnds+after), 0o644)
}
