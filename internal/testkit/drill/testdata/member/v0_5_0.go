//go:build old && level7

package main

import "github.com/sheaf-go/sheaf/internal/pending/history"

// historyLog lies in this package in the tree of v0.5.0.
type historyLog = history.Log
