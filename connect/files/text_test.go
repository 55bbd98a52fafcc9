package files

import (
	"strings"
	"testing"
)

// Each line opens a quote that the next line closes and opens again. The scan that one row leaves must spare the next its search.
func TestLinesAfterAStrayQuoteAreSearchedOnce(t *testing.T) {
	const row, rows = "1\",\"a\",\"3\n", 1000
	for _, end := range []string{"", "x\"y\n"} {
		text := text{from: strings.NewReader(strings.Repeat(row, rows) + end), separator: ','}
		for left := rows - 1; left > 0; left-- {
			if got, _, err := text.next(t.Context()); err != nil || string(got)+"\n" != row || text.scan.quoted != left*len(row) {
				t.Fatalf("got %q, %v and %+v, want one line, and %d lines that are known", got, err, text.scan, left)
			}
		}
	}
}
