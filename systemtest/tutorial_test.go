package systemtest_test

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

const tutorial = "docs/tutorial.md"

// TestTutorialWorks builds the tutorial's program and plays its terminal sessions, with a directory and a port of its own.
func TestTutorialWorks(t *testing.T) {
	t.Parallel()
	binary, dir := buildProgram(t, codeOf(t, tutorial)), t.TempDir()
	own := strings.NewReplacer(
		"/tmp/bank", filepath.ToSlash(filepath.Join(dir, "state")),
		"127.0.0.1:7946", proctest.FreeAddress(t),
	)
	for _, b := range blocks(t, tutorial, "toml") {
		writeText(t, filepath.Join(dir, strings.TrimPrefix(b.lines[0], "# ")), own.Replace(b.text()))
	}
	terminals, name := map[string]*terminal{}, ""
	for _, b := range blocks(t, tutorial, "console") {
		for _, line := range b.lines {
			switch {
			case line == "":
			case strings.HasPrefix(line, "# "):
				name = line
			case strings.HasPrefix(line, "$ ./bank"):
				terminals[name] = openTerminal(t, dir, binary, strings.Fields(line)[2:])
			default:
				if err := terminals[name].play(line); err != nil {
					t.Fatalf("at %q: %v, in\n%s", line, err, b.text())
				}
			}
		}
	}
	if len(terminals) == 0 {
		t.Error("the tutorial never runs its program")
	}
}

// terminal is a running program with its input and output.
type terminal struct {
	cmd    *exec.Cmd
	keys   io.WriteCloser
	screen *bufio.Reader
}

func openTerminal(t *testing.T, dir, binary string, args []string) *terminal {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, binary, args...)
	keys, errIn := cmd.StdinPipe()
	screen, errOut := cmd.StdoutPipe()
	cmd.Dir, cmd.Stderr = dir, cmd.Stdout
	if err := errors.Join(errIn, errOut, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // if the test failed, its context has killed the process
	return &terminal{cmd, keys, bufio.NewReader(screen)}
}

// play carries out a line of a session: it types input, ends the program, or compares a line of its output.
func (term *terminal) play(line string) error {
	switch typed, isInput := strings.CutPrefix(line, "> "); {
	case isInput:
		_, err := fmt.Fprintln(term.keys, typed)
		return err
	case line == "^D":
		return errors.Join(term.keys.Close(), term.cmd.Wait())
	case line == "^C":
		err := term.cmd.Process.Kill()
		_ = term.cmd.Wait() // reports the kill
		return err
	}
	got, err := term.screen.ReadString('\n')
	if got != line+"\n" {
		return errors.Join(fmt.Errorf("got %q", got), err)
	}
	return nil
}
