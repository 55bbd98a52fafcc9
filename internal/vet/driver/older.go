package driver

import (
	"go/ast"
	"go/parser"
	"slices"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// A program for release v0.8.0 may not compile until it has made its upgrade steps. The checks need its types to
// find those. So it is read against Sheaf with the declarations of that release, and any other error still counts.

// olderEntity replaces the declarations of package entity that have these names, and the methods of OpenCall.
const olderEntity = `package entity

type OpenCall[R any] = Step[R]

func Continue[S, R any, Q Question[S, R]](*Turn, Q) (R, error) { panic(0) }
func ContinueApply[S any, C Command[S]](*Turn, C) error        { panic(0) }
func (*Turn) Compensate(func())                                { panic(0) }
func (*Turn) Interrupt(error) bool                             { panic(0) }
`

// withOlderNames returns the files of a package with those declarations.
func (p *Program) withOlderNames(path string, files []*ast.File) []*ast.File {
	switch path {
	case source.EntityPath:
		for _, file := range files {
			file.Decls = slices.DeleteFunc(file.Decls, isReplaced)
			if p.hasOlderIndex {
				ast.Inspect(file, dropIDOfIndex)
			}
		}
		older, _ := parser.ParseFile(p.files, "older.go", olderEntity, parser.SkipObjectResolution) // a constant
		return append(files, older)
	case source.Library + "/saga":
		for _, file := range files {
			ast.Inspect(file, addFlagsOfStart)
		}
	}
	return files
}

func isReplaced(decl ast.Decl) bool {
	switch decl := decl.(type) {
	case *ast.FuncDecl:
		if decl.Recv == nil {
			return decl.Name.Name == "Continue" || decl.Name.Name == "ContinueApply"
		}
		generic, ok := decl.Recv.List[0].Type.(*ast.IndexExpr)
		return ok && isName(generic.X, "OpenCall")
	case *ast.GenDecl:
		return slices.ContainsFunc(decl.Specs, func(spec ast.Spec) bool {
			declared, ok := spec.(*ast.TypeSpec)
			return ok && isName(declared.Name, "OpenCall")
		})
	}
	return false
}

func isName(e ast.Expr, name string) bool {
	ident, ok := e.(*ast.Ident)
	return ok && ident.Name == name
}

// dropIDOfIndex takes the first parameter from the function that NewIndex gets.
func dropIDOfIndex(n ast.Node) bool {
	declared, ok := n.(*ast.FuncDecl)
	if !ok || declared.Name.Name != "NewIndex" {
		return true
	}
	for _, param := range declared.Type.Params.List {
		if by, ok := param.Type.(*ast.FuncType); ok {
			by.Params.List = by.Params.List[1:]
		}
	}
	return false
}

func addFlagsOfStart(n ast.Node) bool {
	declared, ok := n.(*ast.TypeSpec)
	if !ok || !isName(declared.Name, "Start") {
		return true
	}
	if start, ok := declared.Type.(*ast.StructType); ok {
		names := []*ast.Ident{ast.NewIdent("KeyWithInput"), ast.NewIdent("Strict")}
		start.Fields.List = append(start.Fields.List, &ast.Field{Names: names, Type: ast.NewIdent("bool")})
	}
	return false
}
