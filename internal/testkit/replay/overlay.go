package main

import (
	"embed"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf/internal/testkit/overlay"
)

// additions are the files that the installed Go gets.
//
//go:embed runtime
var additions embed.FS

// editGo returns what a replay changes in the Go that is installed in a folder.
func editGo(goroot string) (*overlay.Tree, error) {
	root := filepath.Join(goroot, "src")
	tree := overlay.New(root)
	problems := []error{
		add(tree, "bubble", "runtime"),
		add(tree, "chance", "runtime"),
		add(tree, "scheduler", "runtime"),
		add(tree, "serial", path.Dir(hashFile)),
	}
	for _, e := range slices.Concat(runtimeEdits(), hashEdits(), identityEdits()) {
		if err := tree.Edit(e.file, e.old, e.new); err != nil {
			problems = append(problems, fmt.Errorf("%w: adapt edits.go to this Go", err))
		}
	}
	return tree, errors.Join(problems...)
}

// add puts one of the additions into a package.
func add(tree *overlay.Tree, name, pkg string) error {
	text, err := additions.ReadFile("runtime/" + name + ".go.txt")
	if err != nil {
		return err
	}
	source := strings.Replace(string(text), "package runtime", "package "+path.Base(pkg), 1)
	tree.Add(path.Join(pkg, "replay_"+name+".go"), source)
	return nil
}
