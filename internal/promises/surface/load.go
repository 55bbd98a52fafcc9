package surface

import (
	"context"
	"fmt"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// Module is the path of the module whose surface is listed.
const Module = "github.com/sheaf-go/sheaf"

// Load compiles the module, and returns the packages that other modules can import, sorted by path. It omits those that have
// only tests and a doc.go.
func Load(ctx context.Context) ([]*types.Package, error) {
	const format = `{{if and .GoFiles (ne .Name "main") (ne (join .GoFiles " ") "doc.go")}}{{.ImportPath}} {{.Export}}{{end}}`
	listed, err := output(ctx, "go", "list", "-export", "-f", format, "./...")
	if err != nil {
		return nil, err
	}
	exports := map[string]string{} // file with the compiler's export data, by import path
	for line := range strings.Lines(listed) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		exports[path] = file
	}
	compiled := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	var public []*types.Package
	for _, path := range slices.Sorted(maps.Keys(exports)) {
		if slices.Contains(strings.Split(path, "/"), "internal") {
			continue
		}
		p, err := compiled.Import(path)
		if err != nil {
			return nil, fmt.Errorf("load %s: %w", path, err)
		}
		public = append(public, p)
	}
	return public, nil
}

// output runs a program and returns what it printed.
func output(ctx context.Context, program string, args ...string) (string, error) {
	var notes strings.Builder
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Stderr = &notes
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("run %v: %w\n%s", cmd, err, &notes)
	}
	return string(out), nil
}
