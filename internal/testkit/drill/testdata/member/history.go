//go:build !level6 && !(old && level7)

package main

import "github.com/sheaf-go/sheaf/internal/entities/history"

type historyLog = history.Log
