package level

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/layout"
)

// Gate keeps features off until the store has the level of this release. It remembers each one that
// it has refused, so that the status names it. The zero value is ready, and safe for concurrent use.
type Gate struct {
	mu      sync.Mutex      // guards refused
	refused map[string]bool // by feature; the names are constants, so the map stays small
}

// Require returns nil if a feature may be used from a durable record on. Otherwise the error names
// the feature, and wraps [api.ErrLevel].
func (g *Gate) Require(newest *backend.Record, feature string) error {
	if Final(newest) {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.refused == nil {
		g.refused = map[string]bool{}
	}
	g.refused[feature] = true
	return fmt.Errorf("%s: %w: it is %d, and must be %d: run sheaf finalize",
		feature, api.ErrLevel, Of(newest), layout.NewestFormat)
}

// Describe adds the level of a record to a status, and the features that wait for a higher one.
func (g *Gate) Describe(newest *backend.Record, st *api.Status) {
	st.Level.Current = Of(newest)
	st.Level.Supported = layout.NewestFormat
	if Final(newest) {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	st.Level.Waiting = slices.Sorted(maps.Keys(g.refused))
}
