//go:build slow

package entity_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

var waysSeed = flag.Uint64("ways.seed", 1, "the seed of the types and values of TestCommandArrivesTheSameByEveryWay")

// Go cannot give methods to a type that is made at run time. So this test writes the source of some
// commands, and runs them with the package in testdata/ways, which stays in the build cache.
func TestCommandArrivesTheSameByEveryWay(t *testing.T) {
	slowtest.Mark(t, "builds a program")
	t.Parallel()
	source := randomCommands(*waysSeed, 12)
	dir := t.TempDir()
	generated, overlay := filepath.Join(dir, "random_test.go"), filepath.Join(dir, "overlay.json")
	inPackage, err := filepath.Abs("testdata/ways/random/random_test.go")
	must(t, err)
	replacing, err := json.Marshal(map[string]map[string]string{"Replace": {inPackage: generated}})
	must(t, err)
	must(t, os.WriteFile(generated, []byte(source), 0o600))
	must(t, os.WriteFile(overlay, replacing, 0o600))

	cmd := exec.CommandContext(t.Context(), "go", "test", "-count=1", "-vet=off", "-gcflags=-N -l",
		"-overlay", overlay, "./testdata/ways/random")
	cmd.Env = append(os.Environ(), "TZ=UTC")
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.HasPrefix(string(out), "ok") {
		out = regexp.MustCompile(`(?m)^\s*\d\d:\d\d:.*\n`).ReplaceAll(out, nil) // the log of the cluster
		t.Fatalf("%s\n%.20000s\n%v; repeat it with: go test ./entity -run %s -ways.seed %d",
			source, out, err, t.Name(), *waysSeed)
	}
}

const waysHead = `package random

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/entity/testdata/ways"
)

var _ time.Time

func TestWays(t *testing.T) { ways.Check(t, %d, %s) }
`

const waysMethods = `
type R%[1]s %[1]s

func (c %[1]s) Apply(t *entity.Turn, p *ways.Probe) error { return p.Take(t, c) }
func (c %[1]s) Refused(_ *entity.Turn, p *ways.Probe, _ error) { p.Note(c) }
func (r R%[1]s) Done(_ *entity.Turn, p *ways.Probe, c %[1]s, _ error) { p.Note(r); p.Note(c) }
`

// randomCommands returns the source of a test with n commands, and a request like each.
func randomCommands(seed uint64, n int) string {
	w := typeWriter{random: rand.New(rand.NewPCG(seed, 0))}
	var listed []string
	for range n {
		name := w.structure(3)
		fmt.Fprintf(&w.source, waysMethods, name)
		listed = append(listed, fmt.Sprintf("ways.Of[%s, R%[1]s]()", name))
	}
	return fmt.Sprintf(waysHead, seed, strings.Join(listed, ", ")) + w.source.String()
}

// typeWriter declares random types.
type typeWriter struct {
	random *rand.Rand
	source strings.Builder
	names  int
}

func (w *typeWriter) oneOf(all ...string) string { return all[w.random.IntN(len(all))] }

// structure declares a struct, and returns its name. No two fields of any structs share a name.
func (w *typeWriter) structure(depth int) string {
	var fields strings.Builder
	asArray := w.random.IntN(8) == 0
	if asArray {
		fields.WriteString("\t_ struct{} `cbor:\",toarray\"`\n")
	}
	for range 1 + w.random.IntN(2+depth) {
		if depth > 0 && !asArray && w.random.IntN(10) == 0 {
			fmt.Fprintf(&fields, "\t%s\n", w.embedded(depth-1))
			continue
		}
		of := w.anyType(depth)
		w.names++
		fmt.Fprintf(&fields, "\tF%d %s %s\n", w.names, of, w.tag(w.names))
	}
	w.names++
	fmt.Fprintf(&w.source, "\ntype T%d struct {\n%s}\n", w.names, &fields)
	return fmt.Sprint("T", w.names)
}

// embedded declares a struct whose field is promoted, and returns its name.
func (w *typeWriter) embedded(depth int) string {
	of := w.anyType(depth)
	w.names++
	fmt.Fprintf(&w.source, "\ntype E%d struct{ F%[1]d %s %s }\n", w.names, of, w.tag(w.names))
	return fmt.Sprint("E", w.names)
}

func (w *typeWriter) tag(number int) string {
	key := w.oneOf("", "json", "json", "cbor")
	if key == "" {
		return ""
	}
	name := w.oneOf("", fmt.Sprint("f", number))
	if key == "cbor" && w.random.IntN(3) == 0 {
		name = fmt.Sprint(number, ",keyasint")
	}
	return fmt.Sprintf("`%s:%q`", key, name+w.oneOf("", ",omitempty", ",omitzero", ",omitempty,omitzero"))
}

func (w *typeWriter) anyType(depth int) string {
	if depth == 0 || w.random.IntN(3) == 0 {
		return w.oneOf("bool", "int", "int8", "uint16", "uint64", "float32", "float64", "string", "string",
			"[]byte", "[]byte", "[3]byte", "time.Time", "time.Time", "time.Duration", "struct{}")
	}
	around := w.oneOf("", "", "*", "*", "[]", "[]", "[2]", "map[string]", "map[string]", "map[int64]", "map[[2]byte]")
	if around == "" {
		return w.structure(depth - 1)
	}
	return around + w.anyType(depth-1)
}
