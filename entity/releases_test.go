//go:build slow

package entity_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/fxamacker/cbor/v2"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/testkit/overlay"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

func TestStateOfANewerReleaseIsRefusedAndLosesNoField(t *testing.T) {
	data, err := cbor.Marshal(map[string]uint8{"Format": uint8(codec.NewestFormat + 1), "Future": 7})
	must(t, err)
	err = bank(&service{}, entity.CallLimits{}).StateCodec.Decode(data, new(entity.State[Bank]))
	if _, is := errors.AsType[*codec.NewerFormatError](err); !is {
		t.Errorf("got %v, want that the format is refused", err)
	}
}

func TestReleaseWithNewFieldsOfTheLibraryWorksBesideThisOne(t *testing.T) {
	slowtest.Mark(t, "builds and runs two programs")
	t.Parallel()
	edited := withUnusedField(t, map[string]string{
		"type State[U any] struct {": "entity",
		"type Stored struct {":       "internal/entities/pending",
		"type Notice struct {":       "internal/entities/pending",
	})
	this, next, store := buildMember(t), buildMember(t, "-overlay", edited), t.TempDir()
	runCluster(t, store, 80, next, this) // the first member coordinates, and so writes the types into the store
	runCluster(t, store, 160, this, this)
}

// withUnusedField returns an overlay for the compiler that adds a field to some structs, each in its folder.
func withUnusedField(t *testing.T, folders map[string]string) string {
	t.Helper()
	root, err := os.Getwd()
	must(t, err)
	tree := overlay.New(filepath.Dir(root))
	for head, folder := range folders {
		must(t, tree.Edit(folder+"/*.go", "\n"+head, "\n"+head+"\nUnused int64 `cbor:\",omitempty\"`"))
	}
	name, err := tree.Write(t.TempDir(), overlay.File{})
	must(t, err)
	return name
}

func buildMember(t *testing.T, flags ...string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "member.exe")
	arguments := append([]string{"build", "-ldflags=-s -w", "-o", program}, flags...)
	out, err := exec.CommandContext(t.Context(), "go", append(arguments, "./testdata/member")...).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return program
}

// runCluster runs two members until both have counted so many rings, and closes them.
func runCluster(t *testing.T, store string, rings int, a, b string) {
	t.Helper()
	addresses := []string{proctest.FreeAddress(t), proctest.FreeAddress(t)}
	var members []*exec.Cmd
	var inputs []io.Closer
	var outputs []io.Reader
	for id, program := range map[string]string{"a": a, "b": b} {
		member := exec.CommandContext(t.Context(), program, filepath.ToSlash(store), id, addresses[0], addresses[1])
		member.Env = append(os.Environ(), fmt.Sprint("WANT=", rings))
		member.Stderr = t.Output()
		input, err := member.StdinPipe()
		must(t, err)
		output, err := member.StdoutPipe()
		must(t, err)
		must(t, member.Start())
		members = append(members, member)
		inputs = append(inputs, input)
		outputs = append(outputs, output)
	}
	for _, output := range outputs {
		line, _ := bufio.NewReader(output).ReadString('\n') // a member that fails says why, and prints nothing
		want(t, "the rings", line, fmt.Sprintln(rings))
	}
	for _, input := range inputs {
		must(t, input.Close())
	}
	for _, member := range members {
		must(t, member.Wait())
	}
}
