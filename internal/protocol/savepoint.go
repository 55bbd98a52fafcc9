package protocol

import (
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/vnode"
)

// SavepointLife is how long a savepoint lasts that the coordinator makes before a change which shuts
// the previous program out. The instance drops it then: see internal/engine/instance/savepoints.go.
const SavepointLife = 7 * 24 * time.Hour

// keepSavepoint lets the record n keep the one before it for [SavepointLife]. It fails if people have
// taken its name, or all places.
func keepSavepoint(n, before *backend.Record, name string, now vnode.Millis) error {
	makeRoomForPin(n, backend.MaxPins)
	return backend.WithPinUntil(n, name, before, now+vnode.Millis(SavepointLife.Milliseconds()))
}
