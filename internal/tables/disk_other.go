//go:build !linux

package tables

import (
	"errors"
	"os"
)

func freeLast(*os.File) (release func() error) { return func() error { return nil } }

func punchHole(*os.File, int64, int64) error { return errors.ErrUnsupported }
