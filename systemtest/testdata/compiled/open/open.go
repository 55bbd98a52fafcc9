// Package open opens an app.
package open

import (
	"context"

	"github.com/sheaf-go/sheaf"
)

// Totals runs an app in memory.
func Totals(ctx context.Context, app sheaf.App[string, int32, int64]) error {
	_, err := sheaf.Open(ctx, sheaf.Config{}, app)
	return err
}
