package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
)

// The package reliedPackage has today's programs for the release reliedRelease. A failure with today's
// library shows a break only if they pass with the release itself.
const (
	reliedPackage = "internal/promises/relied"
	reliedRelease = "v0.7.0"
)

// checkRelied runs those programs with both libraries.
func (c choice) checkRelied(ctx context.Context, s *suite, total *verdict) (err error) {
	released, err := os.MkdirTemp("", "released")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(released)) }()
	if err := os.CopyFS(released, s.files); err != nil {
		return err
	}
	if err := os.CopyFS(filepath.Join(released, reliedPackage), os.DirFS(reliedPackage)); err != nil {
		return err
	}

	withRelease := run{subject: reliedPackage + " with " + s.name, tree: released, pkg: reliedPackage}
	withRelease.env = []string{"SHEAF_TEST_OPPOSED=1"}
	if err := c.judgeRun(ctx, withRelease, total); err != nil {
		return err
	}
	return c.judgeRun(ctx, run{subject: reliedPackage, tree: ".", pkg: reliedPackage}, total)
}
