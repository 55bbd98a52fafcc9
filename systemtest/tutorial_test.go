package systemtest_test

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// tutorials lists the pages that lead from an empty folder to a running program.
func tutorials() []string {
	return []string{
		"README.md",
		"docs/start/tutorial-service.md", "docs/start/tutorial-stream.md", "docs/start/tutorial-pipeline.md",
	}
}

// TestTutorialsWork does what each page says, in an empty folder next to the clone, and compares the output. It
// adds no command, file or variable. It only replaces the page's ports and its folder in /tmp by free ones.
func TestTutorialsWork(t *testing.T) {
	slowtest.Mark(t, "builds and kills programs")
	t.Parallel()
	for _, doc := range tutorials() {
		t.Run(path.Base(doc), func(t *testing.T) {
			t.Parallel()
			r := newReader(t)
			for _, b := range blocks(t, doc, "go", "toml", "console") {
				r.follow(b)
			}
			if r.kills == 0 {
				t.Error("the page never kills its program")
			}
		})
	}
}

// file returns the file that the first line of a block names; nothing if the block is a quotation.
func (b block) file() string {
	if m := regexp.MustCompile(`^(?://|#) (\w+\.\w+)$`).FindStringSubmatch(b.lines[0]); m != nil {
		return m[1]
	}
	return ""
}

// tutorialReader follows a page, with a folder and ports of its own.
type tutorialReader struct {
	t         *testing.T
	dir       string
	env       []string
	own       *strings.Replacer
	terminals map[string]*terminal
	current   string
	shown     map[string]bool // lines of the program, which its sink may repeat
	kills     int
}

func newReader(t *testing.T) *tutorialReader {
	if runtime.GOOS == "windows" {
		t.Skip("NOT TESTED: the tutorials need a Unix shell")
	}
	parent := t.TempDir()
	dir := filepath.Join(parent, "program")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	// The pages expect the clone at ../sheaf.
	if err := os.Symlink(valueOf(filepath.Abs(root))(t), filepath.Join(parent, "sheaf")); err != nil {
		t.Fatal(err)
	}
	return &tutorialReader{
		t: t, dir: dir, env: environmentOfReader(t), terminals: map[string]*terminal{}, shown: map[string]bool{},
		own: strings.NewReplacer("/tmp/sales", filepath.Join(dir, "state"),
			"127.0.0.1:7946", proctest.FreeAddress(t), "127.0.0.1:8080", proctest.FreeAddress(t)),
	}
}

// environmentOfReader returns the environment of this test without the settings that a new user lacks.
func environmentOfReader(t *testing.T) []string {
	t.Helper()
	env := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return strings.HasPrefix(name, "SHEAF_") || name == "PORT" || name == "GOWORK"
	})

	// Only these flags stay. Without them, a build would find no package of this test in the cache.
	all := valueOf(exec.CommandContext(t.Context(), "go", "env", "GOFLAGS").Output())(t)
	ofCache := slices.DeleteFunc(strings.Fields(string(all)), func(flag string) bool {
		return flag != "-trimpath" && !strings.HasPrefix(flag, "-gcflags=")
	})
	// For an empty variable, Go would take the flags that "go env -w" has stored.
	return append(env, "GOFLAGS="+cmp.Or(strings.Join(ofCache, " "), " "))
}

func (r *tutorialReader) follow(b block) {
	r.t.Helper()
	switch file := filepath.Join(r.dir, b.file()); {
	case b.language == "console":
		for _, line := range append(b.lines, "") {
			if err := r.play(r.own.Replace(line)); err != nil {
				r.t.Fatalf("at %q: %v, in\n%s", line, err, b.text())
			}
		}
	case b.file() != "":
		writeText(r.t, file, r.own.Replace(b.text()))
	}
}

// play carries out one line of a session. An ellipsis stands for any lines of output.
func (r *tutorialReader) play(line string) error {
	term := r.terminals[r.current]
	switch mark, rest, _ := strings.Cut(line, " "); mark {
	case "":
		return r.awaitPrompt()
	case "#":
		r.current = rest
	case "$":
		if err := r.awaitPrompt(); err != nil {
			return err
		}
		return r.run(rest)
	case ">":
		_, err := fmt.Fprintln(term.keys, rest)
		return err
	case "^C":
		return r.signal(r.current, os.Interrupt)
	case "…":
		term.skips = true
	default:
		return r.expect(term, line)
	}
	return nil
}

func (r *tutorialReader) run(command string) error {
	if strings.HasPrefix(command, "pkill -9 ") {
		return r.kill(strings.Trim(strings.SplitN(command, " ", 4)[3], "'"))
	}
	if r.terminals[r.current] != nil {
		return errors.New("a program still runs in this terminal")
	}
	r.terminals[r.current] = openTerminal(r.t, r.dir, command, r.env)
	return nil
}

// kill does what pkill would, but only among the processes of this reader.
func (r *tutorialReader) kill(pattern string) error {
	for name, term := range r.terminals {
		if term.program() == pattern {
			r.kills++
			return r.signal(name, os.Kill)
		}
	}
	return errors.New("no such program runs")
}

// signal ends the program in a terminal. If it handles the signal, it must end without an error.
func (r *tutorialReader) signal(name string, s os.Signal) error {
	cmd := r.terminals[name].cmd
	delete(r.terminals, name)
	if err := cmd.Process.Signal(s); err != nil {
		return err
	}
	if err := cmd.Wait(); cmd.ProcessState.Exited() {
		return err
	}
	return nil
}

// awaitPrompt waits for the end of the last command, unless that is the page's own program.
func (r *tutorialReader) awaitPrompt() error {
	term := r.terminals[r.current]
	if term == nil || term.lasts() {
		return nil
	}
	delete(r.terminals, r.current)
	rest, _ := io.ReadAll(term.screen)
	if err := term.cmd.Wait(); err != nil || len(rest) > 0 && !term.skips {
		return errors.Join(fmt.Errorf("%s has also printed %q", term.command, rest), err)
	}
	return nil
}

func (r *tutorialReader) expect(term *terminal, want string) error {
	for {
		got, err := term.screen.ReadString('\n')
		switch {
		case got == want+"\n":
			r.shown[got] = term.lasts()
			term.skips = false
			return nil
		case err == nil && r.kills > 0 && strings.Contains(got, " WARN "):
			// Whether a survivor warns of its peer before it has taken over depends on the moment of the kill.
		case err != nil || !term.skips && !r.shown[got]:
			rest, _ := term.screen.Peek(term.screen.Buffered())
			return errors.Join(fmt.Errorf("got %s%s", got, rest), err)
		}
	}
}

// terminal is a running command with its input and output.
type terminal struct {
	command string
	cmd     *exec.Cmd
	keys    io.WriteCloser
	screen  *bufio.Reader
	skips   bool // any lines may come next
}

// program returns the page's own program with its arguments, as in "sales a.toml", or "" for any other command.
// Variables may precede it.
func (term *terminal) program() string {
	if m := regexp.MustCompile(`^(?:\w+=\S* )*\./(.*)`).FindStringSubmatch(term.command); m != nil {
		return m[1]
	}
	return ""
}

func (term *terminal) lasts() bool { return term.program() != "" }

func openTerminal(t *testing.T, dir, command string, env []string) *terminal {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	t.Cleanup(cancel)
	term := &terminal{command: command}
	if term.lasts() {
		command = "exec env " + command // so that signals reach it
	}
	term.cmd = exec.CommandContext(ctx, "sh", "-c", command)
	term.cmd.Env = env
	keys, errIn := term.cmd.StdinPipe()
	screen, errOut := term.cmd.StdoutPipe()
	term.cmd.Dir, term.cmd.Stderr = dir, term.cmd.Stdout
	if err := errors.Join(errIn, errOut, term.cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = term.cmd.Wait() }) // the end of the test's context has killed the process
	term.keys, term.screen = keys, bufio.NewReader(screen)
	return term
}
