package main_test

import (
	"bytes"
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	program "github.com/sheaf-go/sheaf/cmd/sheaf"
)

// asSheaf names the variable that turns the test binary into the program.
const asSheaf = "SHEAF_TEST_IS_SHEAF"

func TestMain(m *testing.M) {
	if os.Getenv(asSheaf) != "" {
		program.Main()
	}
	os.Exit(m.Run())
}

// answer is the outcome of a command line.
type answer struct {
	args       []string
	code       int
	out, notes string
}

// call runs a command line in its own process.
func call(t *testing.T, args ...string) answer {
	t.Helper()
	var out, notes bytes.Buffer
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Env = append(os.Environ(), asSheaf+"=1")
	cmd.Stdout, cmd.Stderr = &out, &notes
	var exit *exec.ExitError
	if err := cmd.Run(); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return answer{args, cmd.ProcessState.ExitCode(), out.String(), notes.String()}
}

// want checks the exit code, and that the notes contain each of the texts.
func (a answer) want(t *testing.T, code int, notes ...string) answer {
	t.Helper()
	if a.code != code {
		t.Fatalf("sheaf %q: got exit code %d, want %d; notes:\n%s", a.args, a.code, code, a.notes)
	}
	for _, text := range notes {
		if !strings.Contains(a.notes, text) {
			t.Errorf("sheaf %q: got notes %q, want %q in them", a.args, a.notes, text)
		}
	}
	return a
}

// counter returns an app that counts its events, which are keys.
func counter[K sheaf.Key]() sheaf.App[K, K, int64] {
	return sheaf.App[K, K, int64]{
		Name: "counter", KeyOf: func(k K) K { return k },
		Update: func(_ *sheaf.Turn, n *int64, _ K) error { *n++; return nil },
	}
}

// makeState runs an app on a new state, and seals an epoch after each event. It returns the directory of the state.
func makeState[K sheaf.Key, E, S any](t *testing.T, app sheaf.App[K, E, S], events ...E) string {
	t.Helper()
	return makeStateIn(t.Context(), t, app, events...)
}

func makeStateIn[K sheaf.Key, E, S any](ctx context.Context, t *testing.T, app sheaf.App[K, E, S], events ...E) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "state")
	in, err := sheaf.Open(ctx, sheaf.Config{State: backend.Local(dir), Epoch: 10 * time.Millisecond}, app)
	if err != nil {
		t.Fatal(err)
	}
	p, err := in.Producer(t.Context(), "test")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range events {
		if _, err := p.Send(t.Context(), e); err != nil {
			t.Fatal(err)
		}
		if err := p.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if err := in.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestWrongCommandLinesSayWhatIsWrong(t *testing.T) {
	t.Parallel()
	for args, want := range map[string][]string{
		"":                                  {"no command is given", "sheaf help"},
		"run":                               {`"run"`, "sheaf help"},
		"inspect":                           {"--state is missing", "sheaf inspect -h"},
		"verify more":                       {`"more"`},
		"export":                            {"--state is missing"},
		"export --state x --epoch -1":       {"-epoch"},
		"pin":                               {"--state is missing", "--name is missing"},
		"unpin --state x":                   {"--name is missing"},
		"adopt":                             {"--state is missing", "--cluster is missing"},
		"drop-output --state x":             {"--name is missing"},
		"gc --retain 1":                     {"--state is missing", "--retain 1: want 2 or more"},
		"pin --state x --name " + "a/b/c/d": {"a/b/c/d"},
	} {
		if got := call(t, strings.Fields(args)...).want(t, 2, want...); got.out != "" {
			t.Errorf("sheaf %s: got %q on the output, want nothing", args, got.out)
		}
	}
}

func TestHelpIsAnAnswer(t *testing.T) {
	t.Parallel()
	for args, want := range map[string]string{
		"help": "sheaf verify", "-h": "sheaf verify", "inspect --help": "--json", "help verify": "--state directory", "help export": "--epoch N",
	} {
		if got := call(t, strings.Fields(args)...).want(t, 0); !strings.Contains(got.out, want) || got.notes != "" {
			t.Errorf("sheaf %s: got %q, notes %q, want %q in the output alone", args, got.out, got.notes, want)
		}
	}
}

func TestCommandsOnNoStateSaySo(t *testing.T) {
	t.Parallel()
	empty := t.TempDir()
	for _, command := range []string{"inspect", "verify", "export"} {
		call(t, command, "--state", filepath.Join(empty, "none")).want(t, 1, "none", "no such file")
		call(t, command, "--state", empty).want(t, 1, "the store is empty")
		call(t, command, "--state", "mem://").want(t, 1, "memory")
	}
	if left, err := os.ReadDir(empty); err != nil || len(left) > 0 {
		t.Errorf("reading left %v, %v in the directory, want nothing", left, err)
	}
}

// exportOf returns the output of sheaf export.
func exportOf(t *testing.T, state string, notes ...string) string {
	t.Helper()
	return call(t, "export", "--state", state).want(t, 0, notes...).out
}
