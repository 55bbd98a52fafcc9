package driver

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"os"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"

	"github.com/sheaf-go/sheaf/internal/vet/source"
)

// Config says how packages are found.
type Config struct {
	Dir   string // in which the patterns count; default: the current folder
	Tests bool   // also check the files of tests
}

// Program is some packages with all their dependencies.
type Program struct {
	files   *token.FileSet
	roots   []*packages.Package        // those that are checked
	isWhole map[*packages.Package]bool // those whose functions are read
	overlay map[string][]byte          // texts that count in place of the files on the disk
}

// Load reads the packages that some patterns of the go command name. It fails if one of them does
// not compile, or if there is none: a check that passes must have seen its subject.
func Load(c Config, patterns ...string) (*Program, error) {
	const mode = packages.NeedName | packages.NeedCompiledGoFiles | packages.NeedImports |
		packages.NeedDeps | packages.NeedModule | packages.NeedTypesSizes
	listed, err := packages.Load(&packages.Config{Mode: mode, Dir: c.Dir, Tests: c.Tests}, patterns...)
	if err != nil {
		return nil, fmt.Errorf("list packages: %w", err)
	}
	if err := errorsOf(listed); err != nil {
		return nil, fmt.Errorf("list packages: %w", err)
	}

	p := &Program{files: token.NewFileSet(), overlay: map[string][]byte{}}
	for _, pkg := range listed {
		isMainOfTest := pkg.Name == "main" && strings.HasSuffix(pkg.ID, ".test") // the go command writes it
		if source.IsProgram(pkg.PkgPath) && len(pkg.CompiledGoFiles) > 0 && !isMainOfTest {
			p.roots = append(p.roots, pkg)
		}
	}
	if len(p.roots) == 0 {
		return nil, fmt.Errorf("found no package to check in %q", patterns)
	}
	p.chooseWhole()
	if err := p.readFrom(func(*packages.Package) bool { return true }); err != nil {
		return nil, err
	}
	return p, nil
}

func errorsOf(listed []*packages.Package) error {
	var all []error
	for pkg := range packages.Postorder(listed) {
		for _, err := range pkg.Errors {
			all = append(all, err)
		}
	}
	return errors.Join(all...)
}

// chooseWhole picks the program's own packages, and those of other modules that may list or use parts.
func (p *Program) chooseWhole() {
	p.isWhole = map[*packages.Package]bool{}
	reachesEntity := map[*packages.Package]bool{}
	for pkg := range packages.Postorder(p.roots) {
		reachesEntity[pkg] = pkg.PkgPath == source.EntityPath || importsOneOf(pkg, reachesEntity)
		isOwn := pkg.Module != nil && pkg.Module.Main || slices.Contains(p.roots, pkg)
		p.isWhole[pkg] = source.IsProgram(pkg.PkgPath) && (isOwn || reachesEntity[pkg])
	}
}

func importsOneOf(pkg *packages.Package, set map[*packages.Package]bool) bool {
	for _, imported := range pkg.Imports {
		if set[imported] {
			return true
		}
	}
	return false
}

// Replace gives some files other texts, in memory, and reads the packages again that this changes.
// After an error, the program is unusable until a Replace of the same files succeeds.
func (p *Program) Replace(texts map[string][]byte) error {
	maps.Copy(p.overlay, texts)
	isReplaced := func(file string) bool { return texts[file] != nil }
	return p.readFrom(func(pkg *packages.Package) bool { return slices.ContainsFunc(pkg.CompiledGoFiles, isReplaced) })
}

// readFrom reads some packages, and all that import them.
func (p *Program) readFrom(isChanged func(*packages.Package) bool) error {
	isStale := map[*packages.Package]bool{}
	for pkg := range packages.Postorder(p.roots) {
		isStale[pkg] = isChanged(pkg) || importsOneOf(pkg, isStale)
		if !isStale[pkg] {
			continue
		}
		if err := p.read(pkg); err != nil {
			return err
		}
	}
	return nil
}

func (p *Program) textOf(file string) ([]byte, error) {
	if text, ok := p.overlay[file]; ok {
		return text, nil
	}
	return os.ReadFile(file)
}

// read parses a package and checks its types. Its imports must have been read.
func (p *Program) read(pkg *packages.Package) error {
	pkg.Fset = p.files
	if pkg.PkgPath == "unsafe" {
		pkg.Types = types.Unsafe
		return nil
	}
	syntax, err := p.parse(pkg)
	if err != nil {
		return fmt.Errorf("package %s does not compile: %w", pkg.PkgPath, err)
	}
	// The trees of other packages are not kept, which spares most of the memory.
	if p.isWhole[pkg] {
		pkg.Syntax = syntax
		pkg.TypesInfo = newInfo()
	}

	config := types.Config{Importer: imports(pkg.Imports), Sizes: pkg.TypesSizes, IgnoreFuncBodies: !p.isWhole[pkg]}
	if pkg.Module != nil && pkg.Module.GoVersion != "" {
		config.GoVersion = "go" + pkg.Module.GoVersion
	}
	pkg.Types, err = config.Check(pkg.PkgPath, p.files, syntax, pkg.TypesInfo)
	if err != nil {
		return fmt.Errorf("package %s does not compile: %w", pkg.PkgPath, err)
	}
	return nil
}

func (p *Program) parse(pkg *packages.Package) (syntax []*ast.File, err error) {
	mode := parser.SkipObjectResolution
	if p.isWhole[pkg] {
		mode |= parser.ParseComments
	}
	for _, name := range pkg.CompiledGoFiles {
		text, err := p.textOf(name)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(p.files, name, text, mode)
		if err != nil {
			return nil, err
		}
		syntax = append(syntax, file)
	}
	return syntax, nil
}

func newInfo() *types.Info {
	return &types.Info{
		Types:      map[ast.Expr]types.TypeAndValue{},
		Defs:       map[*ast.Ident]types.Object{},
		Uses:       map[*ast.Ident]types.Object{},
		Implicits:  map[ast.Node]types.Object{},
		Instances:  map[*ast.Ident]types.Instance{},
		Selections: map[*ast.SelectorExpr]*types.Selection{},
		Scopes:     map[ast.Node]*types.Scope{},
	}
}

// imports gives the type checker the packages that have been read, by their paths in the source.
type imports map[string]*packages.Package

func (all imports) Import(path string) (*types.Package, error) {
	if pkg := all[path]; pkg != nil {
		return pkg.Types, nil
	}
	return nil, fmt.Errorf("the go command has not listed %s", path)
}
