// Package story runs tests that are written as text: a list of steps, each followed by the trace that it must produce.
//
//	# A comment says why the next step matters.
//	send a v0
//	    m1: a to v0, round 0 (0,2], events s:1 s:2
//
// A step starts at the left margin, and its trace is indented. Steps are words; a word such as cut=5 is a named argument.
package story

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

const indent = "    "

// Player carries out the steps of one story, and returns the trace of each.
type Player interface {
	Play(Step) (trace []string)
}

// Run plays every story in the folder testdata, each with a new player. With update, it writes the traces into the files instead of comparing them.
func Run(t *testing.T, update bool, newPlayer func() Player) {
	t.Helper()
	files, err := filepath.Glob("testdata/*.story")
	if len(files) == 0 {
		t.Fatalf("found no stories in testdata (error: %v)", err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".story"), func(t *testing.T) {
			want, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			got := play(t, string(want), newPlayer())
			if !update {
				compare(t, file, got, string(want))
			} else if err := os.WriteFile(file, []byte(got), 0o600); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// play returns a story with the traces that its steps produce now.
func play(t *testing.T, text string, p Player) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, indent) {
			continue
		}
		out.WriteString(line)
		if words := strings.Fields(line); len(words) > 0 && !strings.HasPrefix(line, "#") {
			for _, trace := range p.Play(newStep(t, words)) {
				out.WriteString(indent + trace + "\n")
			}
		}
	}
	return out.String()
}

// compare reports the first line that differs.
func compare(t *testing.T, file, got, want string) {
	t.Helper()
	gotLines, wantLines := strings.Split(got, "\n"), strings.Split(want, "\n")
	for i := range min(len(gotLines), len(wantLines)) {
		if gotLines[i] != wantLines[i] {
			t.Fatalf("%s:%d:\n got %q\nwant %q", file, i+1, gotLines[i], wantLines[i])
		}
	}
	if got != want {
		t.Fatalf("%s: got %d lines, want %d", file, len(gotLines), len(wantLines))
	}
}

// Step is one line of a story.
type Step struct {
	Verb  string
	Args  []string          // words after the verb that have no name
	Named map[string]string // values of the named arguments

	t    *testing.T
	line string
}

func newStep(t *testing.T, words []string) Step {
	s := Step{Verb: words[0], Named: map[string]string{}, t: t, line: strings.Join(words, " ")}
	for _, word := range words[1:] {
		if name, value, named := strings.Cut(word, "="); named {
			s.Named[name] = value
		} else {
			s.Args = append(s.Args, word)
		}
	}
	return s
}

// Number parses a word of the step. An empty word, such as a named argument that is left out, is 0.
func (s Step) Number(word string) uint64 {
	n, err := strconv.ParseUint(word, 10, 64)
	if err != nil && word != "" {
		s.Refuse(err.Error())
	}
	return n
}

// Refuse ends the test because the step cannot be carried out.
func (s Step) Refuse(why string) { s.t.Fatalf("step %q: %s", s.line, why) }
