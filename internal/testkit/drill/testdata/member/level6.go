//go:build level6

package main

import (
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// The program as it was written for v0.4.0 has nothing of level7.go.

type kinds struct {
	Account *Account
	Till    *Till
	Trip    *Trip
}

func partsOfLevel7() []entity.Part { return nil }

func useLevel7(*entity.Turn, int64) {}

func summarizeLevel7(*drill.States, string, state) {}
