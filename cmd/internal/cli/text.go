package cli

import (
	"strconv"
	"strings"
	"unicode/utf8"
)

// Text returns a name or other text of a user for a line of output: as it is if it is plain, else quoted as in Go. The result neither
// breaks the line nor commands the terminal, and different texts give different results.
func Text(s string) string {
	if s == "" || s[0] == '"' || s != strings.TrimSpace(s) || s != printable(s) {
		return strconv.Quote(s)
	}
	return s
}

// Lines returns a message, such as an error, for a terminal. Its later lines are indented, so that none passes for a message of its own.
func Lines(message string) string {
	lines := strings.Split(message, "\n")
	for i, line := range lines {
		lines[i] = printable(line)
	}
	return strings.Join(lines, "\n  ")
}

// printable replaces what cannot be seen, and bytes that are not UTF-8, by Go's escapes.
func printable(s string) string {
	var b strings.Builder
	for s != "" {
		r, size := utf8.DecodeRuneInString(s)
		if !strconv.IsPrint(r) || r == utf8.RuneError {
			b.WriteString(strings.Trim(strconv.Quote(s[:size]), `"`))
		} else {
			b.WriteRune(r)
		}
		s = s[size:]
	}
	return b.String()
}
