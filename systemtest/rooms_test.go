package systemtest_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/tools/go/packages"
)

// room is a row of the table in entity/visit.go. A greater one lies further down.
type room int

const (
	apart room = iota
	doors
	rules
	runs
	api
)

func roomOf(file string) room {
	for r, patterns := range [][]string{
		doors: {"update", "wake", "rejected", "rehearsal*"},
		rules: {
			"route", "next", "settle", "refuse", "commit", "conclude", "lines", "queue", "hold*", "waiters", "parts",
			"orders", "outcome", "repeat_run",
		},
		runs: {"run*", "dry", "visit", "history", "figures", "lead", "tester"},
		api:  {"turn", "command", "call", "call_step", "step*", "until", "continue", "repeat", "collection*"},
	} {
		if slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, _ := filepath.Match(pattern+".go", file) // each pattern is valid
			return matches
		}) {
			return room(r)
		}
	}
	return apart
}

func TestEntityKeepsToItsRooms(t *testing.T) {
	t.Parallel()
	loaded, err := packages.Load(&packages.Config{Mode: packages.LoadSyntax}, "github.com/sheaf-go/sheaf/entity")
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatal("load package entity: ", err)
	}
	entity := loaded[0]
	fileOf := func(at interface{ Pos() token.Pos }) string {
		return filepath.Base(entity.Fset.Position(at.Pos()).Filename)
	}

	for _, syntax := range entity.Syntax {
		file, receivers := fileOf(syntax), map[string]bool{}
		for node := range ast.Preorder(syntax) {
			if declared, isFunc := node.(*ast.FuncDecl); isFunc && declared.Recv != nil {
				receivers[types.ExprString(declared.Recv.List[0].Type)] = true
			}
			name, _ := node.(*ast.Ident)
			called, isFunc := entity.TypesInfo.Uses[name].(*types.Func)
			if !isFunc || called.Pkg() != entity.Types {
				continue
			}
			from, to := roomOf(file), roomOf(fileOf(called))
			if to != apart && from > to {
				t.Errorf("%s calls upwards: %s of %s", file, called.Name(), fileOf(called))
			}
			if called.Name() == "conclude" && from != doors {
				t.Errorf("%s calls conclude, but is no door", file)
			}
		}
		if receivers["*visit"] && receivers["*Turn"] {
			t.Errorf("%s has methods of both visit and Turn", file)
		}
		if receivers["*visit"] && (roomOf(file) == apart || roomOf(file) == api) {
			t.Errorf("%s has methods of visit, but is no door, rule or run", file)
		}
	}
}
