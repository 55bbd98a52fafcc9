package main

import (
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// additions are the files that the installed Go gets.
//
//go:embed runtime
var additions embed.FS

// sources holds the texts of new and edited files of a Go, by their paths below its folder src.
type sources struct {
	root  string // that folder
	texts map[string]string
}

// editGo returns what a replay changes in the Go that is installed in a folder.
func editGo(goroot string) (*sources, error) {
	s := &sources{root: filepath.Join(goroot, "src"), texts: map[string]string{}}
	hash := hashFile
	if _, err := os.Stat(s.installed(movedHashFile)); err == nil {
		hash = movedHashFile
	}
	problems := []error{
		s.add("bubble", "runtime"),
		s.add("chance", "runtime"),
		s.add("scheduler", "runtime"),
		s.add("serial", path.Dir(hash)),
	}
	for _, e := range append(runtimeEdits(), hashEdits(hash)...) {
		problems = append(problems, s.apply(e))
	}
	return s, errors.Join(problems...)
}

func (s *sources) installed(file string) string {
	return filepath.Join(s.root, filepath.FromSlash(file))
}

// add puts one of the additions into a package.
func (s *sources) add(name, pkg string) error {
	text, err := additions.ReadFile("runtime/" + name + ".go.txt")
	if err != nil {
		return err
	}
	file := path.Join(pkg, "replay_"+name+".go")
	s.texts[file] = strings.Replace(string(text), "package runtime", "package "+path.Base(pkg), 1)
	return nil
}

// apply carries out an edit.
func (s *sources) apply(e edit) error {
	text, edited := s.texts[e.file]
	if !edited {
		original, err := os.ReadFile(s.installed(e.file))
		if err != nil {
			return err
		}
		text = string(original)
	}
	if n := strings.Count(text, e.old); n != 1 {
		return fmt.Errorf("%s has %q %d times, not once: adapt edits.go to this Go", e.file, e.old, n)
	}
	s.texts[e.file] = strings.Replace(text, e.old, e.new, 1)
	return nil
}

// overlay is the file that go build -overlay reads.
type overlay struct {
	Replace map[string]string // for a path, the file that the build reads instead
}

// readOverlay reads an overlay. Without a name, it returns an empty one.
func readOverlay(name string) (overlay, error) {
	var o overlay
	if name == "" {
		return o, nil
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return o, err
	}
	err = json.Unmarshal(text, &o)
	return o, err
}

// writeOverlay writes the sources to a folder, with an overlay that has them and the files of
// another one. It returns the name of that overlay.
func (s *sources) writeOverlay(folder string, other overlay) (string, error) {
	all := overlay{Replace: map[string]string{}}
	maps.Copy(all.Replace, other.Replace)
	for file, text := range s.texts {
		name := filepath.Join(folder, strings.ReplaceAll(file, "/", "_"))
		all.Replace[s.installed(file)] = name
		err := os.WriteFile(name, []byte(text), 0o600)
		if err != nil {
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
