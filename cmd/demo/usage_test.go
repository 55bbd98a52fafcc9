package main_test

import (
	"strings"
	"testing"
)

func TestWrongCommandLinesSayWhatIsWrong(t *testing.T) {
	for _, c := range []struct {
		args string
		want []string
	}{
		{"frob", []string{`"frob"`, "demo help"}},
		{"run --frob", []string{"-frob", "demo run -h"}},
		{"run more", []string{`"more"`}},
		{"run --sources x", []string{`"x"`, "-sources"}},
		{"run --log loud", []string{"loud"}},
		{"run --since soon", []string{"soon"}},
		{"run --since 2026-01-01T00:00:00Z", []string{"--since without --rate"}},
		{"run --sources 0 --rate -1 --status -1s", []string{"--sources 0: want 1 to 1024", "--rate -1: want 0 to 1000000", "--status -1s"}},
		{"run --out= --input= --state= --config=", []string{"--out is empty", "--input is empty", "--state is empty", "--config is empty"}},
		{"cluster --instances 1 --kills 1001", []string{"--instances 1 --kills 1001: want 2 to 64 and 0 to 1000"}},
		{"certs", []string{"--dir is missing"}},
	} {
		got := call(strings.Fields(c.args)...).want(t, 2, c.want...)
		if got.out != "" {
			t.Errorf("demo %s: got %q on the output, want nothing", c.args, got.out)
		}
	}
}

func TestHelpIsAnAnswer(t *testing.T) {
	for _, c := range []struct{ args, want string }{
		{"help", "demo cluster"},
		{"-h", "demo cluster"},
		{"help run", "--sources number"},
		{"run -h", "--sources number"},
		{"help cluster", "--instances number"},
		{"help certs", "--ids names"},
	} {
		if got := call(strings.Fields(c.args)...).want(t, 0); !strings.Contains(got.out, c.want) || got.notes != "" {
			t.Errorf("demo %s: got %q, notes %q, want %q in the output alone", c.args, got.out, got.notes, c.want)
		}
	}
}
