//go:build old && level6

package main

import (
	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
)

// Release v0.4.0 knows neither levels nor inlets.

func routeFinalize(*entity.Instance[kinds]) {}

func levelOf(sheaf.Status) (int, []string) { return 6, nil }

func runInlet(*entity.Instance[kinds]) {}
