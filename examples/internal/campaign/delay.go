package campaign

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// WithDelay returns the context for a member whose requests to the store each take that much
// longer. With some milliseconds, the coordinator relays: one record then seals several hops.
func WithDelay(delay time.Duration) context.Context {
	if delay == 0 {
		return context.Background()
	}
	return storehook.With(context.Background(), func(own backend.Objects) backend.Objects {
		slow := backendtest.NewFaults(own, 1)
		slow.Add(backendtest.Rule{Delay: delay})
		return slow
	})
}
