package systemtest_test

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"golang.org/x/tools/go/packages"
)

// Package items owns the pending list of an entity. An item shows no field, so entity/ could reach one
// only through the released struct Pending, and change the list only through the fields of a state.
func TestEntityLeavesThePendingListToItsOwner(t *testing.T) {
	t.Parallel()
	config := &packages.Config{Mode: packages.LoadSyntax}
	loaded, err := packages.Load(config, "github.com/sheaf-go/sheaf/entity")
	if err != nil || packages.PrintErrors(loaded) > 0 {
		t.Fatal("load package entity: ", err)
	}
	entity := loaded[0]
	item := entity.Types.Scope().Lookup("Pending").Type().Underlying().(*types.Struct)
	itemFields := slices.Collect(item.Fields())

	files := map[string]bool{}
	found := func(at ast.Node) { files[filepath.Base(entity.Fset.Position(at.Pos()).Filename)] = true }
	written := func(target ast.Expr) {
		for node := range ast.Preorder(target) {
			name, _ := node.(*ast.Ident)
			field, isVar := entity.TypesInfo.Uses[name].(*types.Var)
			if isVar && field.IsField() && (field.Name() == "Pending" || field.Name() == "Busy") {
				found(name)
			}
		}
	}
	for _, file := range entity.Syntax {
		for node := range ast.Preorder(file) {
			switch node := node.(type) {
			case *ast.Ident:
				if field, isVar := entity.TypesInfo.Uses[node].(*types.Var); isVar && slices.Contains(itemFields, field) {
					found(node)
				}
			case *ast.AssignStmt:
				for _, target := range node.Lhs {
					written(target)
				}
			case *ast.KeyValueExpr:
				written(node.Key)
			case *ast.UnaryExpr:
				if node.Op == token.AND {
					written(node.X)
				}
			}
		}
	}

	got, want := slices.Sorted(maps.Keys(files)), []string{"app.go", "pending.go"}
	if !slices.Equal(got, want) {
		t.Errorf("these files name a field of an item, or assign Pending or Busy: %v; want only %v", got, want)
	}
}
