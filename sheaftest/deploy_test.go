//go:build slow

package sheaftest_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/sheaf-go/sheaf/sheaftest"
)

// fatalWitness keeps the failure of a test.
type fatalWitness struct {
	testing.TB
	failure error
}

func (w *fatalWitness) Fatalf(format string, args ...any) { w.Fatal(fmt.Sprintf(format, args...)) }

func (w *fatalWitness) Fatal(args ...any) {
	w.failure = errors.New(fmt.Sprint(args...))
	runtime.Goexit()
}

// deploy returns why Deploy fails its test, or else why the release cannot be taken back.
func deploy(t *testing.T, file string, version int, reversible bool) (failure, irreversible error) {
	app := good()
	app.Version = version
	app.Reversible = reversible
	w := &fatalWitness{TB: t}
	var test sync.WaitGroup
	test.Go(func() { irreversible = sheaftest.Deploy(w, app, file).Irreversible })
	test.Wait()
	return w.failure, irreversible
}

func TestDeployComparesWithTheDescriptionThatItHasWritten(t *testing.T) {
	file := filepath.Join(t.TempDir(), "testdata", "deployed.json")
	t.Setenv("SHEAF_DEPLOYED", "")
	failure, _ := deploy(t, file, 1, false)
	says(t, failure, file, "SHEAF_DEPLOYED=1")

	t.Setenv("SHEAF_DEPLOYED", "1")
	succeeds(t, errors.Join(deploy(t, file, 1, false)))
	t.Setenv("SHEAF_DEPLOYED", "")
	succeeds(t, errors.Join(deploy(t, file, 2, true)))
	failure, irreversible := deploy(t, file, 2, false)
	succeeds(t, failure)
	says(t, irreversible, "App.Reversible is not set")
	failure, _ = deploy(t, file, 0, false)
	says(t, failure, "is refused", "version 1")

	succeeds(t, os.WriteFile(file, []byte("<<<<<<< HEAD"), 0o600))
	failure, _ = deploy(t, file, 1, false)
	says(t, failure, file, "no description")
}

func TestDeployKeepsTheDescriptionOfAReleaseThatWasTakenBack(t *testing.T) {
	file := filepath.Join(t.TempDir(), "deployed.json")
	t.Setenv("SHEAF_DEPLOYED", "1")
	for _, version := range []int{1, 2, 1} {
		succeeds(t, errors.Join(deploy(t, file, version, true)))
	}
	text, err := os.ReadFile(file)
	succeeds(t, err)
	says(t, errors.New(string(text)), `"version": 2`)
}
