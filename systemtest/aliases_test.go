//go:build slow

package systemtest_test

import (
	"bytes"
	"errors"
	"flag"
	"go/ast"
	"go/doc"
	"go/format"
	"go/parser"
	"go/printer"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var updateAliases = flag.Bool("aliases", false, "write the members of aliased types into the comments of package sheaf")

// TestAliasesListTheirMembers checks the comments of the types that package sheaf takes from other packages.
// For an alias, go doc prints nothing but that comment, so it lists the fields and methods of the type.
func TestAliasesListTheirMembers(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		want := withMembers(t, file, text)
		if bytes.Equal(text, want) {
			continue
		}
		t.Errorf("a comment of %s does not list the members of its type; go test ./systemtest -run %s -aliases mends it", filepath.Base(file), t.Name())
		if *updateAliases {
			if err := os.WriteFile(file, want, 0o644); err != nil { //nolint:gosec // a source file
				t.Fatal(err)
			}
		}
	}
}

// withMembers returns a source file in which the comment of each alias ends with the members of its type.
func withMembers(t *testing.T, file string, text []byte) []byte {
	fset := token.NewFileSet()
	parsed, err := parser.ParseFile(fset, file, text, parser.ParseComments)
	if err != nil {
		t.Fatal(err)
	}
	folders := map[string]string{}
	for _, i := range parsed.Imports {
		if path, ours := strings.CutPrefix(strings.Trim(i.Path.Value, `"`), "github.com/sheaf-go/sheaf/"); ours {
			folders[filepath.Base(path)] = filepath.Join("..", path)
		}
	}
	var aliases []*ast.TypeSpec
	ast.Inspect(parsed, func(n ast.Node) bool {
		if s, is := n.(*ast.TypeSpec); is && s.Assign.IsValid() && s.Doc != nil {
			aliases = append(aliases, s)
		}
		return true
	})
	for _, s := range slices.Backward(aliases) { // so that the offsets of those before stay right
		from, to := fset.Position(s.Doc.Pos()).Offset, fset.Position(s.Doc.End()).Offset
		prose, _, _ := strings.Cut(string(text[from:to]), "\n\t//\n\t//\t")
		text = slices.Concat(text[:from], []byte(prose), listed(t, folders, s.Type), text[to:])
	}
	return text
}

// listed returns the lines of a comment that show the members of an aliased type; none if it has no members.
func listed(t *testing.T, folders map[string]string, aliased ast.Expr) (lines []byte) {
	switch generic := aliased.(type) {
	case *ast.IndexExpr:
		aliased = generic.X
	case *ast.IndexListExpr:
		aliased = generic.X
	}
	name := aliased.(*ast.SelectorExpr)
	members := membersOf(t, folders[name.X.(*ast.Ident).Name], name.Sel.Name)
	if members == "" {
		return nil
	}
	lines = []byte("\n\t//")
	for line := range strings.Lines(members) {
		lines = append(lines, "\n\t//\t"+strings.TrimRight(line, "\n")...)
	}
	return lines
}

// membersOf prints the exported fields and methods of a type, with the comments beside them.
func membersOf(t *testing.T, folder, name string) string {
	fset, blankLines := token.NewFileSet(), regexp.MustCompile(`\n\s*\n`)
	var files []*ast.File
	paths, _ := filepath.Glob(folder + "/*.go") // the pattern is right
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(fset, path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, f)
	}
	pkg, err := doc.NewFromFiles(fset, files, folder)
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(pkg.Types, func(x *doc.Type) bool { return x.Name == name })
	if i < 0 {
		t.Fatalf("%s has no type %s", folder, name)
	}
	var out []string
	show := func(before string, n ast.Node) {
		var b strings.Builder
		err := printer.Fprint(&b, fset, n)
		text, err2 := format.Source([]byte(before + blankLines.ReplaceAllString(b.String(), "\n")))
		if err := errors.Join(err, err2); err != nil {
			t.Fatal(err)
		}
		out = append(out, strings.TrimPrefix(string(text), before))
	}
	spec := pkg.Types[i].Decl.Specs[0].(*ast.TypeSpec)
	if fields := fieldsOf(spec.Type); fields != nil && len(fields.List) > 0 {
		for _, f := range fields.List {
			f.Doc = nil
		}
		spec.Doc = nil
		show("type T ", spec.Type)
	}
	for _, m := range pkg.Types[i].Methods {
		m.Decl.Doc, m.Decl.Body = nil, nil
		show("", m.Decl)
	}
	return strings.Join(out, "\n")
}

func fieldsOf(t ast.Expr) *ast.FieldList {
	switch t := t.(type) {
	case *ast.StructType:
		return t.Fields
	case *ast.InterfaceType:
		return t.Methods
	}
	return nil
}
