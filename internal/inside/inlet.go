package inside

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/engine/ingest"
)

// Inlet is an [ingest.Inlet]. As an interface, it keeps the engine's types out of programs.
type Inlet interface {
	Sealed() uint64
	Admit(through uint64) bool
	Ending() bool
	Exists(n uint64)
	SetFailing(failing bool)
	Timed() bool
	CaughtUp(n uint64, at time.Time)
	Watch(ctx context.Context, changed func()) error
	Close(ctx context.Context) error
}

// InletLog holds the unsealed messages of an [Inlet].
type InletLog = ingest.InletLog
