package main

import (
	"archive/zip"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path"
	"slices"
	"strings"
)

type release struct{ name, commit string }

// releases returns those whose behaviour is checked.
func releases() []release {
	return []release{
		{"v0.5.0", "74b29f64572298aa94a2c9d277d307027cdb654b"},
		{"v0.6.0", "4f962b4622a7f42cc4efb0888bf46eb1cc5f6599"},
		{"v0.7.0", "6be6c17d0784f16d407f3e01a1958f962b24ff90"},
	}
}

// suite is the tests of a release.
type suite struct {
	release
	files    *zip.Reader // of its commit
	packages []string    // folders whose tests run

	failing list // the corrected results and the broken ones
	leftOut list
}

func loadSuite(ctx context.Context, r release) (*suite, error) {
	archive, err := git(ctx, "archive", "--format=zip", "-0", r.commit)
	if err != nil {
		return nil, fmt.Errorf("%w; in a shallow clone, run git fetch --unshallow", err)
	}
	s := &suite{release: r}
	if s.files, err = zip.NewReader(bytes.NewReader(archive), int64(len(archive))); err != nil {
		return nil, err
	}
	for _, f := range s.files.File {
		if isTest(f.Name) && !hasFolder(f.Name, "internal") && !hasFolder(f.Name, "testdata") {
			s.packages = append(s.packages, path.Dir(f.Name))
		}
	}
	slices.Sort(s.packages)
	s.packages = slices.Compact(s.packages)

	if s.leftOut, err = s.readList(leftOutFile); err != nil {
		return nil, err
	}
	s.packages = slices.DeleteFunc(s.packages, s.leftOut.hasPackage)
	if r.name == reliedRelease {
		s.packages = append(s.packages, reliedPackage)
	}

	// These come last, so that they refuse a line for a package that never runs.
	corrected, errCorrected := s.readList(correctedFile)
	broken, errBroken := s.readList(brokenFile)
	s.failing = slices.Concat(corrected, broken)
	return s, errors.Join(errCorrected, errBroken)
}

// readList returns the release's entries of a list. Each must name something that the suite has.
func (s *suite) readList(file string) (list, error) {
	entries, err := loadList(file, s.name)
	for _, e := range entries {
		has := func(pkg string) bool { return e.test == "" || s.declares(pkg, e.test) }
		if !slices.ContainsFunc(matching(s.packages, e.packages), has) {
			err = errors.Join(err, fmt.Errorf("%s: the release has no %s %s", file, e.packages, e.test))
		}
	}
	return entries, err
}

// declares reports whether a package has a file of tests, or the function of a test or subtest.
func (s *suite) declares(pkg, test string) bool {
	function, _, _ := strings.Cut(test, "/")
	files, _ := fs.Glob(s.files, path.Join(pkg, "*_test.go")) // the pattern is valid
	if isTest(test) {
		return slices.Contains(files, path.Join(pkg, test))
	}
	return slices.ContainsFunc(files, func(file string) bool {
		text, err := fs.ReadFile(s.files, file)
		return err == nil && bytes.Contains(text, []byte("\nfunc "+function+"("))
	})
}

func git(ctx context.Context, args ...string) ([]byte, error) {
	out, err := exec.CommandContext(ctx, "git", args...).Output()
	if exit, is := errors.AsType[*exec.ExitError](err); is {
		return nil, fmt.Errorf("git %s: %w: %s", args[0], err, bytes.TrimSpace(exit.Stderr))
	}
	return out, err
}
