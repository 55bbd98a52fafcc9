// Package logtest keeps the warnings that tests cause on purpose out of their output. If one test
// fails, go test prints all that its package has logged, and such a warning would pass for the cause.
package logtest

import (
	"bytes"
	"flag"
	"io"
	"log"
	"testing"
)

// Expect drops each message of the default logger that has one of the texts, unless the tests run
// with -v. That covers the default logger of slog too. Other messages appear as before. Call it in
// TestMain: all tests of a package share that logger.
func Expect(texts ...string) {
	log.SetOutput(filter{out: log.Writer(), expected: texts, verbose: isVerbose})
}

// isVerbose is false in a process whose TestMain runs something else than tests.
func isVerbose() bool { return flag.Parsed() && testing.Verbose() }

type filter struct {
	out      io.Writer
	expected []string
	verbose  func() bool
}

// Write gets one whole message, since a logger makes one call for each.
func (f filter) Write(message []byte) (int, error) {
	for _, text := range f.expected {
		if bytes.Contains(message, []byte(text)) && !f.verbose() {
			return len(message), nil
		}
	}
	return f.out.Write(message)
}
