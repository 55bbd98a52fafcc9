package main

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// fillTree puts today's library and the release's tests into a folder. An overlay would not do, since
// tests also read documents and test data.
func (s *suite) fillTree(ctx context.Context, tree string) error {
	listed, err := git(ctx, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		return err
	}
	today := os.DirFS(".")
	for file := range strings.SplitSeq(strings.TrimSuffix(string(listed), "\x00"), "\x00") {
		if _, err := fs.Stat(today, file); errors.Is(err, fs.ErrNotExist) {
			continue // its deletion is not committed yet
		}
		if place, is := strings.CutPrefix(file, path.Join(folder, "testdata", s.name)+"/"); is {
			err = errors.Join(err, copyFile(today, file, filepath.Join(tree, place)))
		} else if !comesFromRelease(file) {
			err = errors.Join(err, copyFile(today, file, filepath.Join(tree, file)))
		}
	}
	for _, f := range s.files.File {
		leftOut := slices.Contains(s.leftOut.testsOf(path.Dir(f.Name)), path.Base(f.Name))
		if f.Mode().IsRegular() && comesFromRelease(f.Name) && !leftOut {
			err = errors.Join(err, copyFile(s.files, f.Name, filepath.Join(tree, f.Name)))
		}
	}
	return err
}

// comesFromRelease reports whether a file uses or describes the library, and is no part of it.
func comesFromRelease(file string) bool {
	if file == "examples/go.mod" || file == "examples/go.sum" {
		return false // they must have the dependencies of today's library
	}
	switch top, _, _ := strings.Cut(file, "/"); top {
	case "README.md", "docs", "deploy", "examples", "systemtest":
		return true
	}
	if strings.HasSuffix(file, "export_test.go") {
		return false // it has no tests, and depends on the private names of its package
	}
	return isTest(file) || hasFolder(file, "testdata")
}

func isTest(file string) bool { return strings.HasSuffix(file, "_test.go") }

func hasFolder(file, name string) bool { return strings.Contains("/"+file, "/"+name+"/") }

func copyFile(from fs.FS, file, to string) error {
	info, err := fs.Stat(from, file)
	if err != nil {
		return err
	}
	data, err := fs.ReadFile(from, file)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
		return err
	}
	return os.WriteFile(to, data, info.Mode().Perm())
}
