// Package proctest runs the processes that a test or a benchmark kills.
package proctest

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/subprocess"
)

// Start starts a program, whose log goes to that of this process. If it still runs at the end of
// the test, it is killed.
func Start(tb testing.TB, cmd *exec.Cmd) *subprocess.Process {
	tb.Helper()
	return Follow(tb, cmd, func(line string) { fmt.Fprintln(os.Stderr, line) })
}

// Follow is [Start], but passes each line of the log to hear.
func Follow(tb testing.TB, cmd *exec.Cmd, hear func(line string)) *subprocess.Process {
	tb.Helper()
	p, err := subprocess.Start(cmd, hear)
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(p.Kill)
	return p
}

// Terminate sends SIGTERM to a process, and waits for its end. It fails if the process had ended
// before, or ends with an error.
func Terminate(p *subprocess.Process) error {
	if err := p.Cmd.Process.Signal(syscall.SIGTERM); err != nil {
		return err
	}
	return p.Err()
}

// Lines returns a standard output for a program, which passes each whole line to hear. The process
// counts as ended only once all are heard.
func Lines(hear func(line string)) io.Writer { return &lineWriter{hear: hear} }

type lineWriter struct {
	hear func(line string)
	rest []byte // of a line without an end yet
}

func (w *lineWriter) Write(data []byte) (int, error) {
	w.rest = append(w.rest, data...)
	for {
		line, rest, whole := bytes.Cut(w.rest, []byte("\n"))
		if !whole {
			return len(data), nil
		}
		w.hear(string(line))
		w.rest = rest
	}
}

// ConfigFile writes a configuration to a new TOML file, and returns its path.
func ConfigFile(tb testing.TB, config backend.Config) string {
	tb.Helper()
	text, err := config.Encode()
	if err != nil {
		tb.Fatal(err)
	}
	file := filepath.Join(tb.TempDir(), "config.toml")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		tb.Fatal(err)
	}
	return file
}
