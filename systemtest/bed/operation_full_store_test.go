//go:build slow

package bed_test

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/findings"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

// fullStore fills the store of an app while it runs. The operator frees room with gc, as the status
// advises, beside members that go on trying.
var fullStore = operation{"full store", func(s *stage) {
	s.awaitEpoch()
	freed := s.fillStore()
	defer freed()
	s.r.advance()
	s.r.advance()
	if s.isAdvised("sheaf gc --retain 2") {
		s.count("full stores with advice", 1)
	}
	err := s.inStore(func(ctx context.Context, store *lifecycle.Store) error {
		retention := ledger.Retention{Records: 2}
		_, err := store.Ledger.Collect(ctx, lifecycle.NewWriter("gc"), retention, ledger.CollectorConfig{})
		return err
	})
	if err != nil {
		s.failf("gc of %s: %v", s.name, err)
	}
	s.r.used("full store")
}}

// isAdvised reports whether the advice for a problem of some member contains a text.
func (s *stage) isAdvised(text string) bool {
	advises := func(p sheaf.Problem) bool { return strings.Contains(findings.AdviceFor(p), text) }
	return slices.ContainsFunc(s.opened(), func(p *process) bool {
		return slices.ContainsFunc(p.instance().Status().Problems, advises)
	})
}

// fillStore makes all writes of the members fail, until it is freed. Commands have the reserve.
func (c *cluster) fillStore() (freed func()) {
	c.full.Add(1)
	return func() { c.full.Add(-1) }
}

// fillingStore refuses writes while it is full. It still reads and deletes.
type fillingStore struct {
	backend.Objects
	full *atomic.Int32
}

// Create implements [backend.Objects].
func (s fillingStore) Create(ctx context.Context, key string, data []byte) error {
	if s.full.Load() > 0 {
		return backend.ErrFull
	}
	return s.Objects.Create(ctx, key, data)
}

// Put implements [backend.Objects].
func (s fillingStore) Put(ctx context.Context, key string, data []byte) error {
	if s.full.Load() > 0 {
		return backend.ErrFull
	}
	return s.Objects.Put(ctx, key, data)
}
