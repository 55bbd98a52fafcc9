// Package handler only uses an instance that another package has opened.
package handler

import (
	"context"

	"github.com/sheaf-go/sheaf"
)

// Balance reads one key.
func Balance(ctx context.Context, in *sheaf.Instance[string, int32, int64], account string) (int64, error) {
	balance, _, err := in.Get(ctx, account)
	return balance, err
}
