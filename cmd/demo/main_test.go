package main_test

import (
	"bytes"
	"flag"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"go.uber.org/goleak"

	demo "github.com/sheaf-go/sheaf/cmd/demo"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/cmd/internal/storetool"
)

// asDemo names the variable that turns the test binary into the demo: tests that kill a process need a real one.
const asDemo = "DEMO_TEST_IS_DEMO"

func TestMain(m *testing.M) {
	if os.Getenv(asDemo) != "" {
		os.Exit(command(os.Args[1:], cli.Streams{Out: os.Stdout, Notes: os.Stderr}))
	}
	flag.Parse()
	if n := flag.Lookup("test.parallel"); n.Value.String() == n.DefValue {
		_ = n.Value.Set("8") // parallel tests mostly wait
	}
	goleak.VerifyTestMain(m)
}

// command runs a command line of the demo, or one of cmd/sheaf, since the tests look at the demo's states with it.
func command(args []string, s cli.Streams) int {
	tool := storetool.Program()
	if len(args) > 0 && slices.ContainsFunc(tool.Commands, func(c cli.Command) bool { return c.Name == args[0] }) {
		return tool.Run(args, s)
	}
	if i := slices.Index(args, passesFlag); i >= 0 {
		return demo.RunThrough(slices.Concat(args[:i], args[i+2:]), s, func(open func() (io.ReadCloser, error)) (io.ReadCloser, error) {
			r := &repeater{open: open, passes: args[i+1]}
			return r, r.begin()
		})
	}
	return demo.Demo(args, s)
}

// answer is the outcome of a command line.
type answer struct {
	args       []string
	code       int
	out, notes string
}

// call runs a command line in this process.
func call(args ...string) answer {
	var out, notes bytes.Buffer
	code := command(args, cli.Streams{Out: &out, Notes: &notes})
	return answer{args, code, out.String(), notes.String()}
}

// want checks the exit code, and that the notes contain each of the texts.
func (a answer) want(t *testing.T, code int, notes ...string) answer {
	t.Helper()
	if a.code != code {
		t.Fatalf("demo %q: got exit code %d, want %d; notes:\n%s", a.args, a.code, code, a.notes)
	}
	for _, text := range notes {
		if !strings.Contains(a.notes, text) {
			t.Errorf("demo %q: got notes %q, want %q in them", a.args, a.notes, text)
		}
	}
	return a
}

// sampleText returns the text of the sample. Callers must not change it.
var sampleText = sync.OnceValues(func() ([]byte, error) { return demo.TextOf("") })

// inputOf writes the first rows of the sample to a CSV file and returns its path.
func inputOf(t testing.TB, rows int) string {
	t.Helper()
	text, err := sampleText()
	if err != nil {
		t.Fatal(err)
	}
	rest := text
	for range 1 + rows {
		_, rest, _ = bytes.Cut(rest, []byte("\n"))
	}
	return fileOf(t, "input.csv", text[:len(text)-len(rest)])
}

// fileOf writes a file in a new directory and returns its path.
func fileOf(t testing.TB, name string, text []byte) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, text, 0o666); err != nil {
		t.Fatal(err)
	}
	return path
}
