package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// In another module, Pay is listed, and Remind is not.
const billing = `package billing

import "github.com/sheaf-go/sheaf/entity"

type (
	Bill   struct{}
	Pay    struct{}
	Remind struct{}
)

func Parts() entity.Part { return entity.Applies[Pay]() }

func (Remind) Apply(*entity.Turn, *Bill) error { return nil }

func (Pay) Apply(t *entity.Turn, _ *Bill) error {
	entity.Send(t, "a", Pay{})
	entity.Send(t, "a", Remind{})
	return nil
}
`

const shop = `package main

import (
	"example.com/billing"
	"github.com/sheaf-go/sheaf/entity"
)

func main() { entity.NewApp[struct{ Bill *billing.Bill }]("shop", billing.Parts()) }
`

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// enterShop changes to a new module, which gets parts from a dependency.
func enterShop(t *testing.T) {
	t.Helper()
	library, _ := filepath.Abs("../..")
	t.Chdir(t.TempDir())
	t.Setenv("GOWORK", "")
	write(t, "go.work", "go 1.27.0\nuse .\nuse \""+filepath.ToSlash(library)+"\"\n")
	write(t, "go.mod", "module shop\ngo 1.27.0\n"+
		"require example.com/billing v1.0.0\nreplace example.com/billing => ./billing\n")
	write(t, "main.go", shop)
	write(t, "billing/go.mod", "module example.com/billing\ngo 1.27.0\n")
	write(t, "billing/billing.go", billing)
}

func TestFixListsTheCommandOfAnotherModule(t *testing.T) {
	slowtest.Costly(t)
	enterShop(t)
	var out strings.Builder
	left, err := run([]string{"-fix"}, &out)
	if left != 0 || err != nil || strings.Count(out.String(), "fixed: main.go") != 1 {
		t.Fatalf("got %d mistakes, %v, and\n%s", left, err, &out)
	}
	got, _ := os.ReadFile("main.go")
	if want := "billing.Parts(), entity.Applies[billing.Remind]())"; !strings.Contains(string(got), want) {
		t.Errorf("got\n%s\nwant %s", got, want)
	}
}

func TestFailsIfItCannotCheck(t *testing.T) {
	enterShop(t)
	write(t, "broken/broken.go", "package broken\n\nfunc f() int { return `` }\n")
	write(t, "empty/README", "")
	for pattern, want := range map[string]string{"./broken": "does not compile", "./empty/...": "no package"} {
		if _, err := run([]string{pattern}, t.Output()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", pattern, err, want)
		}
	}
}

func TestRunsUnderGoVetAndInATest(t *testing.T) {
	slowtest.Mark(t, "builds the command and a test")
	tool := filepath.Join(t.TempDir(), "sheafvet.exe")
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-o", tool, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	enterShop(t)
	write(t, "check/vet_test.go", "package check\nimport \"testing\"\nimport \"github.com/sheaf-go/sheaf/vet\"\n"+
		"func TestVet(t *testing.T) { vet.Test(t) }\n")
	for _, args := range [][]string{{"vet", "-vettool=" + tool, "."}, {"test", "-vet=off", "./check"}} {
		out, err := exec.Command("go", args...).CombinedOutput()
		const want = "does not list Remind of billing/billing.go:17"
		if err == nil || !strings.Contains(string(out), want) || strings.Count(string(out), "(unlisted)") != 1 {
			t.Errorf("go %s: got %v and\n%s\nwant only %q", args[0], err, out, want)
		}
	}
}
