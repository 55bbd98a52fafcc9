//go:build slow

package stores_test

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/testkit/overlay"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/saga"
)

// No shape lists a later field of a saga, so nothing else would notice that each state has it.
func TestUnusedFieldsOfASagaAreNotStored(t *testing.T) {
	const want = `{"ID":"","Steps":[{"Name":"","Sort":"","Status":""}],"Status":"","Private":{"Input":0,"Token":""}}`
	data, err := codec.New[saga.State]().Append(nil, &saga.State{Steps: make([]saga.StepState, 1)})
	must(t, err)
	got, err := codec.ToJSON(data)
	if err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

// TestNewFieldsOfSagasChangeNoShape builds a release in which the structs of sagas have grown. It must
// have the shapes of v0.4.0, and continue the sagas of that release.
func TestNewFieldsOfSagasChangeNoShape(t *testing.T) {
	slowtest.Mark(t, "builds these tests again")
	t.Parallel()
	root, err := filepath.Abs("../../..")
	must(t, err)
	tree := overlay.New(root)
	for _, name := range []string{
		"State", "private", "StepState", "Start[S any]", "Signal[S any]", "Cancel[S any]", "changes[S any]",
	} {
		head := "\ntype " + name + " struct {"
		must(t, tree.Edit("saga/*.go", head, head+"\nUnused int64 `json:\",omitempty\"`"))
	}
	edited, err := tree.Write(t.TempDir(), overlay.File{})
	must(t, err)

	const tests = "^TestReleased.*Sagas/v0.4.0/sagas-(shapes|journal)"
	out, err := exec.CommandContext(t.Context(), "go", "test", "-overlay", edited, "-v", "-run", tests).CombinedOutput()
	for _, name := range []string{"ShapesOfSagasStay/v0.4.0/sagas-shapes", "SagasContinue/v0.4.0/sagas-journal"} {
		if err != nil || !bytes.Contains(out, []byte("--- PASS: TestReleased"+name)) {
			t.Fatalf("%s has not passed: %v\n%s", name, err, out)
		}
	}
}
