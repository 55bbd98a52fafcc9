//go:build slow

package main_test

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	demo "github.com/sheaf-go/sheaf/cmd/demo"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// Without flags a run prints the board of the sample.
func TestAloneItPrintsTheBoardOfTheSample(t *testing.T) {
	if testing.Short() {
		t.Skip("counts the whole sample")
	}
	t.Parallel()
	got := call("run").want(t, 0, ": 508,239 flights\n")
	for _, text := range []string{"origin", "ORD          27,692", "all 223     508,239"} {
		if !strings.Contains(got.out, text) {
			t.Errorf("output: want %q in\n%s", text, got.out)
		}
	}
}

// A config, a directory and a URL lead to the same state.
func TestEveryWayToNameAStateLeadsThere(t *testing.T) {
	input, dir := inputOf(t, 2000), filepath.Join(t.TempDir(), "a b", "state")
	config := fileOf(t, "demo.toml", fmt.Appendf(nil, "[state]\nbackend = \"local\"\npath = %q\n", dir))
	bare := fileOf(t, "bare.toml", []byte("[state]\nbackend = \"in_process\"\nvnode_capacity = 256\n"))
	url := "file://" + strings.ReplaceAll(filepath.ToSlash(dir), " ", "%20")
	for i, place := range [][]string{{"--config", config}, {"--state", dir}, {"--state", url}, {"--config", bare, "--state", dir}} {
		got := call(append([]string{"run", "--input", input}, place...)...).want(t, 0)
		if !strings.Contains(got.out, " 2,000 ") {
			t.Errorf("%v: got %s, want 2,000 flights", place, got.out)
		}
		if resumed := strings.Contains(got.notes, "resumes after 2,000 flights\n"); resumed != (i > 0) {
			t.Errorf("%v, run %d: got notes %s", place, i+1, got.notes)
		}
	}
}

// SIGINT seals the rows that were read, and the next run continues behind them.
func TestSignalSealsWhatWasRead(t *testing.T) {
	slowtest.Costly(t)
	if runtime.GOOS == "windows" {
		t.Skip("no process can be sent SIGINT there")
	}
	t.Parallel()
	input, dir := newEndless(t, inputOf(t, 30_000)), t.TempDir()
	state, out := filepath.Join(dir, "state"), filepath.Join(dir, "out")
	args := input.flags("--state", state, "--out", out, "--sources", "3", "--epoch", "50ms")
	p := start(t, append(args, "--rate", "10000")...)
	p.until(func(s sheaf.Status, _ uint64) bool { return s.Epoch > 1 })
	_, read := p.now()
	p.Signal(syscall.SIGINT)
	if got := p.end().want(t, 1, "stopped early: interrupt"); got.out != "" {
		t.Errorf("stopped early: got a result, %q", got.out)
	}
	_, stopped := openLedger(t, state)
	if _, sealed := newest(stopped); sealed < read {
		t.Fatalf("sealed at the end: got %d rows, want at least the %d read before the signal", sealed, read)
	}
	passes := input.end(t)
	call(append([]string{"run"}, args...)...).want(t, 0)
	newPlain(t, input.path, 3).times(passes).checkAll(t, out, state)
}

func TestInputsThatCannotBeReadEndTheRun(t *testing.T) {
	sample, err := os.ReadFile("sample.csv.zst")
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(inputOf(t, 20_000))
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		path string
		want string
	}{
		"missing":           {filepath.Join(t.TempDir(), "none.csv"), "none.csv"},
		"of another kind":   {fileOf(t, "flights.txt", []byte("flights\n")), `no header with the columns time,origin,destination,delay: line 1, "flights"`},
		"no regular file":   {os.DevNull, "save it to a file first"},
		"empty":             {fileOf(t, "f.csv", nil), "the file is empty"},
		"cut off":           {fileOf(t, "f.csv", text[:len(text)-9]), "line 20001, column 4: the row has 3 cells"},
		"cut off, in zstd":  {fileOf(t, "f.csv.zst", sample[:len(sample)/3]), "unexpected EOF"},
		"with a broken row": {fileOf(t, "f.csv", append(text[:len(text):len(text)], "2001-01-31T25:00,ORD,LGA,1\n"...)), "line 20002, column 5: the row has 4 cells"},
		"with a bad delay":  {fileOf(t, "f.csv", append(text[:len(text):len(text)], "2001-01-31T25:00,ORD,LGA,x,2\n"...)), "line 20002, column 4 (delay)"},
	} {
		got := call("run", "--input", c.path, "--state", filepath.Join(t.TempDir(), "state"), "--out", t.TempDir()).want(t, 1, c.want)
		if got.out != "" {
			t.Errorf("input %s: got a result, %q, want none", name, got.out)
		}
	}
}

// Each source reads every n-th row, and resumes after any offset, however many rows are read at once.
func TestPartsHoldEachRowOnce(t *testing.T) {
	const rows, parts = 1000, 7
	input := inputOf(t, rows)
	all, err := demo.ReadPart(t.Context(), input, 0, 1, 0, rows+1)
	if err != nil || len(all) != rows {
		t.Fatalf("got %d rows, %v, want %d", len(all), err, rows)
	}
	for i := range parts {
		for _, offset := range []int{0, 1, 100, rows/parts + 1} {
			part, err := demo.ReadPart(t.Context(), input, i, parts, uint64(offset), 1+i*10)
			if err != nil {
				t.Fatal(err)
			}
			for at := i + offset*parts; at < rows; at += parts {
				if len(part) == 0 || part[0] != all[at] {
					t.Fatalf("part %d behind %d: want row %d first in %v", i, offset, at, part)
				}
				part = part[1:]
			}
			if len(part) > 0 {
				t.Errorf("part %d behind %d: got %d rows too many", i, offset, len(part))
			}
		}
	}
}

func TestOutputsThatCannotBeWrittenEndTheRun(t *testing.T) {
	input := inputOf(t, 1000)
	taken := t.TempDir()
	if err := os.WriteFile(filepath.Join(taken, demo.EpochFileName(1)), []byte("{}\n"), 0o666); err != nil {
		t.Fatal(err)
	}
	for out, want := range map[string]string{
		filepath.Join(input, "below", "a", "file"): "--out",
		"s3://bucket/prefix":                       "backend/s3",
		"ftp://bucket/prefix":                      "unknown scheme",
		taken:                                      demo.EpochFileName(1),
	} {
		call("run", "--input", input, "--state", t.TempDir(), "--out", out).want(t, 1, want)
	}
	call("run", "--input", input, "--out", "mem://").want(t, 0)
}

// A state belongs to one input and one number of sources: each source has the log that it was begun with.
func TestStateRefusesAnotherInput(t *testing.T) {
	input, other, state := inputOf(t, 1000), inputOf(t, 1001), filepath.Join(t.TempDir(), "state")
	call("run", "--input", input, "--state", state, "--sources", "2").want(t, 0)
	for _, c := range []struct {
		args []string
		want []string
	}{
		{[]string{"--sources", "3", "--input", input}, []string{"flights-0", "part 0 of 2", "part 0 of 3"}},
		{[]string{"--sources", "2", "--input", other}, []string{"flights-0", "input "}},
		{
			[]string{
				"--sources", "2", "--input", input,
				"--config", fileOf(t, "c.toml", []byte("[state]\nbackend = \"in_process\"\nvnode_capacity = 16\n")),
			},
			[]string{"vnode_capacity", "256", "16"},
		},
	} {
		call(append([]string{"run", "--state", state}, c.args...)...).want(t, 1, c.want...)
	}
	moved := filepath.Join(t.TempDir(), "moved.csv")
	if err := os.Rename(input, moved); err != nil {
		t.Fatal(err)
	}
	call("run", "--input", moved, "--state", state, "--sources", "2").want(t, 0)
}

func TestStateInUseOrOfAnotherAppIsRefused(t *testing.T) {
	input, state := inputOf(t, 1000), filepath.Join(t.TempDir(), "state")
	in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Local(state)}, sheaf.App[uint64, uint64, int64]{
		Name: "another", KeyOf: func(e uint64) uint64 { return e },
		Update: func(_ *sheaf.Turn, s *int64, _ uint64) error { *s++; return nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	call("run", "--input", input, "--state", state).want(t, 1, "is in use")
	if err := in.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	call("run", "--input", input, "--state", state).want(t, 1, "app = another", "flights")
}

func TestConfigsThatAreWrongNameEveryFault(t *testing.T) {
	config := fileOf(t, "c.toml", []byte("[state]\nbackend = \"local\"\nvnode_capacity = 0\nvnodes = [1]\nfrob = 1\n"))
	call("run", "--config", config).want(t, 1, "state.path", "state.vnode_capacity", "state.vnodes", "state.frob")
	call("run", "--config", filepath.Join(t.TempDir(), "none.toml")).want(t, 1, "none.toml")
}
