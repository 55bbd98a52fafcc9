package main

import (
	"fmt"
	"slices"
	"strings"
)

// The bill is counted in virtual time, which Go gives only to tests. So a test prints the lines of a benchmark.
const (
	bill       = "Bill"
	billFolder = "systemtest/buckets"
)

func billSuite(quick bool) suite {
	args := []string{"-test.run=^Test" + bill + "$", fmt.Sprint("-full=", !quick)}
	return suite{billFolder, []string{bill}, args, 1}
}

// billTable returns the rows of the bill that the manual shows, with their origin.
func billTable(results string) string {
	shown := []string{
		"", "---", // the head of the table
		"stream, 100 events a second", "idle entities", "1 command a second",
		"100 commands a second", "100 commands a second, budget of 2", "1,000 reads a second",
	}
	_, section, _ := cutSection(results, bill)
	var table strings.Builder
	for line := range strings.Lines(section) {
		cells, isRow := strings.CutPrefix(line, "|")
		name, _, _ := strings.Cut(cells, "|")
		if isRow && slices.Contains(shown, strings.TrimSpace(name)) {
			table.WriteString(line)
		}
	}
	return table.String() + "\n" + originOf(section) + "\n"
}
