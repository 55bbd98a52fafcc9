//go:build old

package main

import (
	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

const release = drill.Old

func routeRelease(*entity.Instance[kinds]) {}

func levelOf(sheaf.Status) int { return drill.OldLevel }
