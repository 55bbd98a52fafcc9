package inside

import (
	"context"

	"github.com/sheaf-go/sheaf/internal/engine/ingest"
)

// Resumable is an [ingest.Resumable], as an inlet uses it.
type Resumable interface {
	// Pusher returns the [Pusher] of the app's events.
	Pusher() any
	Sealed() uint64
	AwaitSealed(ctx context.Context, above uint64) (uint64, error)
	Close(ctx context.Context) error
}

// Pusher takes the events of a [Resumable].
type Pusher[E any] = ingest.Pusher[E]
