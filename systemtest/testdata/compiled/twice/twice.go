// Package twice opens two apps of different types.
package twice

import (
	"context"
	"errors"

	"github.com/sheaf-go/sheaf"
)

// Both runs two apps in memory.
func Both(ctx context.Context, a sheaf.App[string, int32, int64], b sheaf.App[string, uint32, uint64]) error {
	_, first := sheaf.Open(ctx, sheaf.Config{}, a)
	_, second := sheaf.Open(ctx, sheaf.Config{}, b)
	return errors.Join(first, second)
}
