//go:build !old

package main

import (
	"context"

	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

const release = drill.Next

// streamContext lets a stream with ballast take its folder for a bucket.
func streamContext(ctx context.Context) context.Context {
	if !*ballast {
		return ctx
	}
	return storehook.WithRoom(ctx, layout.MaxCarriedLarge)
}
