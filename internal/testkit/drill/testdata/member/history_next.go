//go:build !old && !level6

package main

import "github.com/sheaf-go/sheaf/internal/entities/history"

type historyLog = history.Log
