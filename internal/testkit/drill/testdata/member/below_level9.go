//go:build level6 || level7 || level8

package main

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// The programs for the releases up to v0.6.0 have nothing of level9.go.

func partsOfLevel9() []entity.Part { return nil }

func useLevel9(*entity.Turn, int64) {}

func summarizeLevel9(*drill.States, string, state) {}

func routeShelves(*entity.Instance[kinds]) {}
