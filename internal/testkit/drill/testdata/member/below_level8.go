//go:build level6 || level7

package main

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// The programs for v0.4.0 and v0.5.0 have nothing of level8.go.

func partsOfLevel8() []entity.Part { return nil }

func useLevel8(*entity.Turn, int64) {}

func summarizeLevel8(*drill.States, string, state) {}
