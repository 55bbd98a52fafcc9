package source

import (
	"fmt"
	"go/ast"
	"go/types"
	"path/filepath"
	"strings"

	"golang.org/x/tools/go/analysis"
)

const (
	// Library is the path of Sheaf's module.
	Library = "github.com/sheaf-go/sheaf"
	// EntityPath is the import path of package entity.
	EntityPath = Library + "/entity"
)

// IsProgram reports whether an import path names a user of Sheaf, and no part of Sheaf itself.
func IsProgram(path string) bool {
	folder, isOurs := strings.CutPrefix(path+"/", Library+"/")
	if !isOurs {
		return true
	}
	switch top, _, _ := strings.Cut(folder, "/"); top {
	case "examples", "bench", "systemtest":
		return true
	}
	return strings.HasSuffix(path, "_test") || strings.Contains(folder, "/testdata/")
}

// Package is the index of a package.
type Package struct {
	*analysis.Pass
	Functions []*Function     // declarations and literals, in the order of the source
	AllCalls  []*ast.CallExpr // also those outside functions

	parents     map[ast.Node]ast.Node
	byNode      map[ast.Node]*Function
	byObject    map[*types.Func]*Function
	assignments map[types.Object][]Assignment
	names       map[*ast.CallExpr]string
}

// New indexes the package of a pass.
func New(pass *analysis.Pass) *Package {
	p := &Package{
		Pass:        pass,
		parents:     map[ast.Node]ast.Node{},
		byNode:      map[ast.Node]*Function{},
		byObject:    map[*types.Func]*Function{},
		assignments: map[types.Object][]Assignment{},
		names:       map[*ast.CallExpr]string{},
	}
	for _, file := range pass.Files {
		ast.PreorderStack(file, nil, p.add)
	}
	return p
}

func (p *Package) add(n ast.Node, stack []ast.Node) bool {
	if len(stack) > 0 {
		p.parents[n] = stack[len(stack)-1]
	}
	switch n := n.(type) {
	case *ast.FuncDecl:
		p.addDeclaration(n)
	case *ast.FuncLit:
		p.addLiteral(n)
	case *ast.AssignStmt, *ast.ValueSpec, *ast.RangeStmt:
		p.addAssignments(n)
	case *ast.CallExpr:
		p.AllCalls = append(p.AllCalls, n)
		p.names[n] = functionName(p.Callee(n))
	}
	return true
}

// Imported returns the package with a path, if this one imports it directly.
func (p *Package) Imported(path string) *types.Package {
	for _, imported := range p.Pkg.Imports() {
		if imported.Path() == path {
			return imported
		}
	}
	return nil
}

// Line returns the line on which a node begins.
func (p *Package) Line(n ast.Node) int { return p.Fset.Position(n.Pos()).Line }

// Place names a node for a report in another package, as in "bank/account.go:17".
func (p *Package) Place(n ast.Node) string {
	file := filepath.Base(p.Fset.Position(n.Pos()).Filename)
	return fmt.Sprintf("%s/%s:%d", p.Pkg.Name(), file, p.Line(n))
}

// FileOf returns the file that has a node.
func (p *Package) FileOf(n ast.Node) *ast.File {
	for p.parents[n] != nil {
		n = p.parents[n]
	}
	file, _ := n.(*ast.File)
	return file
}

// Spell returns the name of a package-level object as the file of a node must write it. It returns
// false if that file cannot name the object.
func (p *Package) Spell(object types.Object, at ast.Node) (string, bool) {
	if object.Pkg() == p.Pkg {
		// A local variable may hide the name.
		_, found := p.Pkg.Scope().Innermost(at.Pos()).LookupParent(object.Name(), at.Pos())
		return object.Name(), found == object
	}
	for _, spec := range p.FileOf(at).Imports {
		name := p.TypesInfo.PkgNameOf(spec)
		if name == nil || name.Imported() != object.Pkg() || name.Name() == "_" {
			continue
		}
		if name.Name() == "." {
			return object.Name(), object.Exported()
		}
		return name.Name() + "." + object.Name(), object.Exported()
	}
	return "", false
}

// SpellEntity is [Package.Spell] for a name of package entity.
func (p *Package) SpellEntity(name string, at ast.Node) (string, bool) {
	entity := p.Imported(EntityPath)
	if entity == nil {
		return "", false
	}
	return p.Spell(entity.Scope().Lookup(name), at)
}
