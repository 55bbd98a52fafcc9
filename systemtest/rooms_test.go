//go:build slow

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

// entityRoom is a row of the table in entity/visit.go. A greater one lies further down.
type entityRoom int

const (
	noRoom entityRoom = iota
	doorsRoom
	rulesRoom
	runsRoom
	apiRoom
)

func roomOf(file string) entityRoom {
	for r, patterns := range [][]string{
		doorsRoom: {"update", "wake", "rejected", "rehearsal*"},
		rulesRoom: {
			"route", "next", "settle", "refuse", "commit", "conclude", "lines", "queue", "hold*", "waiters", "parts",
			"orders", "outcome", "repeat_run", "presence_links",
		},
		runsRoom: {"run*", "dry", "visit", "history", "figures", "lead", "tester"},
		apiRoom: {
			"turn", "command", "call", "call_step", "step*", "until", "continue", "repeat", "collection*", "presence",
		},
	} {
		if slices.ContainsFunc(patterns, func(pattern string) bool {
			matches, _ := filepath.Match(pattern+".go", file) // each pattern is valid
			return matches
		}) {
			return entityRoom(r)
		}
	}
	return noRoom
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
			if to != noRoom && from > to {
				t.Errorf("%s calls upwards: %s of %s", file, called.Name(), fileOf(called))
			}
			if called.Name() == "conclude" && from != doorsRoom {
				t.Errorf("%s calls conclude, but is no door", file)
			}
		}
		if receivers["*visit"] && receivers["*Turn"] {
			t.Errorf("%s has methods of both visit and Turn", file)
		}
		if receivers["*visit"] && (roomOf(file) == noRoom || roomOf(file) == apiRoom) {
			t.Errorf("%s has methods of visit, but is no door, rule or run", file)
		}
	}
}
