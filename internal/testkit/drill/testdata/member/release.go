package main

import (
	"context"
	"errors"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// The build of the next release has another version of this file.

const release = drill.Old

func finalize(context.Context, *entity.Instance[kinds]) error {
	return errors.New("this release has no levels")
}

// isMarked reports whether a pending call has the field that the next release adds.
func isMarked(entity.Pending) bool { return false }
