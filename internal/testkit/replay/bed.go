package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// patience is how much real time one run may take.
const patience = 10 * time.Minute

// fingerprint begins the line that the edited runtime prints at the end of a bubble.
const fingerprint = "replay: style "

// accidents are the parts of an output that no seed decides: real durations, and addresses.
var accidents = regexp.MustCompile(`\(\d+\.\d+s\)|0x[0-9a-f]+`) //nolint:gochecknoglobals // constant

// bed is the test bed, built on the edited runtime.
type bed struct{ program string }

// schedule is all that decides a run of one build.
type schedule struct {
	test     string
	seed     uint64 // decides the faults, as in the plain bed, and with order all the rest
	order    uint64
	bedFlags []string
}

func (s schedule) String() string {
	return fmt.Sprintf("%s, seed %d, order %d", s.test, s.seed, s.order)
}

// outcome is what a run has shown.
type outcome struct {
	output string
	err    error // nil if it has passed
}

// tests returns the names of the tests that match a regular expression.
func (b bed) tests(ctx context.Context, pattern string) ([]string, error) {
	out, err := exec.CommandContext(ctx, b.program, "-test.list", pattern).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("list the tests of the bed: %w\n%s", err, out)
	}
	names := strings.Fields(string(out))
	if len(names) == 0 {
		return nil, fmt.Errorf("no test of the bed matches %q", pattern)
	}
	return names, nil
}

// run runs a schedule once, in a process of its own: what a process has initialized or pooled for
// one schedule would change the next.
func (b bed) run(ctx context.Context, s schedule) outcome {
	folder, alias, err := s.newFolder()
	if err != nil {
		return outcome{err: fmt.Errorf("make the folder of the run: %w", err)}
	}
	defer os.RemoveAll(folder) //nolint:errcheck // it is temporary
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()

	args := []string{"-test.v", "-test.run=^" + s.test + "$", fmt.Sprint("-bed.seed=", s.seed)}
	cmd := exec.CommandContext(ctx, b.program, append(args, s.bedFlags...)...)
	cmd.Dir = folder
	cmd.Env = s.environment(alias)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) } // prints the goroutines
	cmd.WaitDelay = 5 * time.Second
	out, err := cmd.CombinedOutput()

	switch {
	case ctx.Err() != nil:
		err = fmt.Errorf("no end within %v", patience)
	case err == nil && !strings.Contains(string(out), fingerprint):
		err = errors.New("the test has run no schedule")
	}
	return outcome{output: string(out), err: err}
}

// newFolder makes the working folder of a run. Its path gets into messages, so the run uses an
// alias that is the same each time. Only on Linux can one schedule run twice at once.
func (s schedule) newFolder() (folder, alias string, err error) {
	if runtime.GOOS == "linux" {
		folder, err = os.MkdirTemp("", "sheaf-replay")
		return folder, "/proc/self/cwd", err
	}
	folder = filepath.Join(os.TempDir(), fmt.Sprintf("sheaf-%s-%d-%d", s.test, s.seed, s.order))
	return folder, folder, os.Mkdir(folder, 0o700)
}

// environment returns all variables of a run. It inherits none, since they differ between users.
func (s schedule) environment(folder string) []string {
	return []string{
		fmt.Sprint("SHEAF_REPLAY_SEED=", s.seed),
		fmt.Sprint("SHEAF_REPLAY_ORDER=", s.order),
		"GOMAXPROCS=1",
		"GOGC=off",
		"GODEBUG=cpu.aes=off", // only the hash without AES is edited
		"GOTMPDIR=" + folder,
		"TMPDIR=" + folder, // the seed names temporary files too, so those of another run would be in the way
		"TZ=UTC",
	}
}

// difference describes the first line in which two runs differ, or returns "".
func difference(a, b outcome) string {
	x, y := a.lines(), b.lines()
	for i := range min(len(x), len(y)) {
		if x[i] != y[i] {
			return fmt.Sprintf("line %d differs:\n< %s\n> %s", i+1, x[i], y[i])
		}
	}
	return ""
}

// lines returns what two runs must agree on. The last line says how the run has ended, so an
// output that is only shorter differs in a line too.
func (o outcome) lines() []string {
	lines := strings.Split(accidents.ReplaceAllString(o.output, "…"), "\n")
	return append(lines, fmt.Sprintf("end of the run: %v", o.err))
}
