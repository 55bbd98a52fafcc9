//go:build old

package main

import (
	"context"

	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

const release = drill.Old

func streamContext(ctx context.Context) context.Context { return ctx }
