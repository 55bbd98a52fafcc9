// Package overlay lets a build see edited and added source files, while the tree stays as it is.
package overlay

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Tree is a folder of source files, with changes that exist only in memory. Its methods take paths
// that are relative to that folder, with slashes.
type Tree struct {
	root  string
	texts map[string]string // of new and edited files, by absolute path
}

// New returns the unchanged tree in a folder, whose path must be absolute.
func New(root string) *Tree { return &Tree{root: root, texts: map[string]string{}} }

func (t *Tree) path(name string) string { return filepath.Join(t.root, filepath.FromSlash(name)) }

// Add adds a file, or replaces one.
func (t *Tree) Add(name, text string) { t.texts[t.path(name)] = text }

// Edit replaces a text, which must occur exactly once in the files that match a pattern of
// [filepath.Glob]. Tests do not count, nor do files that only [Tree.Add] has made.
func (t *Tree) Edit(pattern, old, replacement string) error {
	files, err := filepath.Glob(t.path(pattern))
	if err != nil {
		return err
	}
	var found int
	var file, edited string
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := t.read(name)
		if err != nil {
			return err
		}
		if n := strings.Count(text, old); n > 0 {
			found += n
			file, edited = name, strings.Replace(text, old, replacement, 1)
		}
	}
	if found != 1 {
		return fmt.Errorf("%s has %q %d times, not once", pattern, old, found)
	}
	t.texts[file] = edited
	return nil
}

func (t *Tree) read(file string) (string, error) {
	if text, changed := t.texts[file]; changed {
		return text, nil
	}
	text, err := os.ReadFile(file)
	return string(text), err
}

// File is what go build -overlay reads.
type File struct {
	Replace map[string]string // for a path, the file that the build reads instead
}

// Read reads an overlay. Without a name, it returns an empty one.
func Read(name string) (File, error) {
	var f File
	if name == "" {
		return f, nil
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return f, err
	}
	err = json.Unmarshal(text, &f)
	return f, err
}

// Write writes the changes to a folder, with an overlay that has them and the files of another
// one. It returns the name of that overlay.
func (t *Tree) Write(folder string, other File) (string, error) {
	all := File{Replace: map[string]string{}}
	maps.Copy(all.Replace, other.Replace)
	for i, file := range slices.Sorted(maps.Keys(t.texts)) {
		name := filepath.Join(folder, fmt.Sprint(i, "_", filepath.Base(file)))
		all.Replace[file] = name
		if err := os.WriteFile(name, []byte(t.texts[file]), 0o600); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(all)
	if err != nil {
		return "", err
	}
	name := filepath.Join(folder, "overlay.json")
	return name, os.WriteFile(name, text, 0o600)
}
