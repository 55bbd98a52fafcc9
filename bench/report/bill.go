package main

import (
	"fmt"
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

// billTable returns the table of the bill, with its origin.
func billTable(results string) string {
	_, section, _ := cutSection(results, bill)
	rows := section[strings.Index(section, "\n|")+1:]
	return rows + "\n" + originOf(section) + "\n"
}
