package surface_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/promises/surface"
)

// declarations are the types of the released package p.
const declarations = `
type Status struct { Epoch uint64; base }
type base struct { Term int }
func (Status) String() string
type Producer[K comparable, E any] struct { key K }
func (*Producer[K, E]) Send(e E, more ...E) (Status, error) {}
type Reader[E any] interface { Read(into []E) int }
type Sealed interface { Name() string; sealed() }
type Key interface { ~int | ~string }
type Step string
type Phase string
type Cut struct { Offset int }
`

// aliases replace the declarations in p when these move to another package.
const aliases = `
type Status = room.Status
type Producer[K comparable, E any] = room.Producer[K, E]
type Reader[E any] = room.Reader[E]
type Sealed = room.Sealed
type Key = room.Key
type Step = room.Step
type Phase = room.Phase
type Cut = room.Cut
`

// uses stay in p.
const uses = `
const First Step = "first"
var Done <-chan Status
type Report = Status
type handle struct{}
func (handle) Close()
func Open[K Key](r Reader[byte]) (*Producer[K, byte], handle) {}
`

type importer struct{ room *types.Package }

func (i importer) Import(string) (*types.Package, error) { return i.room, nil }

func compile(t *testing.T, folder, source string, room *types.Package) *types.Package {
	t.Helper()
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, folder, source, 0)
	if err != nil {
		t.Fatal(err)
	}
	config := types.Config{Importer: importer{room}, IgnoreFuncBodies: true}
	p, err := config.Check(surface.Module+"/"+folder, files, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// module returns the public packages of a module whose declarations are in a folder, after an edit of its source.
func module(t *testing.T, folder string, edit *strings.Replacer) []*types.Package {
	t.Helper()
	if folder == "p" {
		return []*types.Package{compile(t, "p", edit.Replace("package p"+declarations+uses), nil)}
	}
	room := compile(t, folder, edit.Replace("package room"+declarations), nil)
	p := compile(t, "p", edit.Replace(`package p; import "room"`+aliases+uses), room)
	if strings.HasPrefix(folder, "internal/") {
		return []*types.Package{p}
	}
	return []*types.Package{room, p}
}

// broken returns what an edit and a move to a folder break of the release.
func broken(t *testing.T, folder, from, to string) []string {
	t.Helper()
	if source := declarations + aliases + uses; !strings.Contains(source, from) {
		t.Fatalf("the source lacks %q", from)
	}
	released, err := surface.Parse(surface.API(module(t, "p", strings.NewReplacer()), nil).String())
	if err != nil {
		t.Fatal(err)
	}
	return released.BrokenBy(surface.API(module(t, folder, strings.NewReplacer(from, to)), released))
}

var folders = []string{"p", "api", "internal/room"}

func TestCompatibleChangesPass(t *testing.T) {
	for _, c := range []struct{ name, from, to string }{
		{"nothing", "", ""},
		{"new field", "Epoch uint64;", "Epoch uint64; More int;"},
		{"new field with Equal", "Offset int }", "Offset int; T t }; type t struct{ n int }; func (t) Equal(t)"},
		{"new method", "func (Status)", "func (Status) More(); func (Status)"},
		{"new method of a sealed interface", "sealed()", "sealed(); More()"},
		{"renamed parameters", "[K, E]) Send(e E, more ...E)", "[A, B]) Send(b B, rest ...B)"},
		{"value receiver", "(*Producer[K, E])", "(Producer[K, E])"},
		{"wrapper", "{ key K }\nfunc (*Producer[K, E])", "{ *inner[E] }; type inner[E any] struct{}; func (*inner[E])"},
		{"embedded interface", "{ Read(into []E) int }", "{ reads[E] }; type reads[E any] interface { Read([]E) int }"},
		{"other spelling", "Reader[byte]", "Reader[uint8]"},
	} {
		for _, folder := range folders {
			if got := broken(t, folder, c.from, c.to); len(got) > 0 {
				t.Errorf("%s in %s: got %q, want nothing broken", c.name, folder, got)
			}
		}
	}
}

func TestBreakingChangesFail(t *testing.T) {
	for _, c := range []struct{ from, to, want string }{
		{"Send(", "send(", "removed: method (*p.Producer).Send"},
		{"more ...E", "more []E", "changed: method (*p.Producer).Send"},
		{"Send(e E", "Send(e K", "changed: method (*p.Producer).Send"},
		{"(Status) String", "(*Status) String", "removed: method p.Status.String"},
		{"Epoch uint64;", "", "removed: field p.Status.Epoch"},
		{"Epoch uint64", "Epoch int64", "changed: field p.Status.Epoch"},
		{"Epoch uint64", "Epoch uint64 `json:\"e\"`", "changed: field p.Status.Epoch"},
		{"Epoch uint64; base }\ntype base struct {", "base }\ntype base struct { Epoch uint64;", "removed: field p.Status.Epoch"},
		{"Term int", "", "removed: promoted field p.Status.Term"},
		{"Term int", "Term int; list []int", "removed: comparable p.Status"},
		{"Offset int", "Offset int; kept *int", "removed: only exported fields p.Cut"},
		{"Offset int", "Offset int; More [1]struct{ n int }", "removed: only exported fields p.Cut"},
		{"[]E) int", "[]E) int; More()", "changed: requirements p.Reader"},
		{"[]E) int", "[]E) int; more()", "removed: requirements p.Reader"},
		{"Name() string;", "", "removed: method p.Sealed.Name"},
		{"~int |", "int |", "changed: requirements p.Key"},
		{"Reader[E any]", "Reader[E comparable]", "changed: type p.Reader"},
		{"Phase string", "Phase int", "changed: type p.Phase"},
		{"Phase string", "Phase = Step", "removed: type p.Step"},
		{"Report = Status", "Report Status", "removed: alias p.Report"},
		{`"first"`, `"other"`, "changed: const p.First"},
		{"<-chan Status", "chan<- Status", "changed: var p.Done"},
		{"r Reader[byte]", "r Reader[byte], options ...int", "changed: func p.Open"},
		{"func (handle) Close()", "", "removed: method p.handle.Close"},
	} {
		for _, folder := range folders {
			got := broken(t, folder, c.from, c.to)
			if !slices.ContainsFunc(got, func(line string) bool { return strings.HasPrefix(line, c.want) }) {
				t.Errorf("%q to %q in %s: got %q, want %q", c.from, c.to, folder, got, c.want)
			}
		}
	}
}

func TestAliasMustPassOnItsTypeParameters(t *testing.T) {
	got := broken(t, "internal/room", "room.Producer[K, E]", "room.Producer[K, K]")
	if want := "removed: type p.Producer"; !slices.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEmptyOrAmbiguousFactsAreRefused(t *testing.T) {
	for _, text := range []string{"", "\n", "var p.X: int\nvar p.X: string\n"} {
		if got, err := surface.Parse(text); err == nil {
			t.Errorf("Parse(%q): got %q, want an error", text, got)
		}
	}
}
