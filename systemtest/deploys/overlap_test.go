//go:build slow

package deploys_test

import (
	"context"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// farBucket delays gets and creates.
type farBucket struct {
	backend.Objects
	delay time.Duration
}

func (farBucket) ReadsDurable() bool { return true }

func (b farBucket) Create(ctx context.Context, key string, data []byte) error {
	<-time.After(b.delay)
	return b.Objects.Create(ctx, key, data)
}

func (b farBucket) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	<-time.After(b.delay)
	return b.Objects.Get(ctx, key, part)
}

func (s *site) openOn(b farBucket, budget float64) *instance {
	s.t.Helper()
	cfg := sheaf.Config{State: backend.ObjectStore("mem://", "shop"), RecordsPerSecond: budget}
	cfg.State.VnodeCapacity = 4
	ctx := storehook.With(s.context(), func(backend.Objects) backend.Objects { return b })
	in, err := sheaf.Open(ctx, cfg, shop(1))
	must(s.t, err)
	s.t.Cleanup(func() { crash(in) })
	return in
}

func TestProcessThatIsBusyWithFewRecordsGivesWay(t *testing.T) {
	for name, c := range map[string]struct {
		old, next time.Duration
		budget    float64
	}{
		"slow bucket":  {old: 200 * time.Millisecond, next: 300 * time.Millisecond},
		"spent budget": {old: 30 * time.Millisecond, next: 300 * time.Millisecond, budget: 2},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				store, err := backend.InProcess().Open(t.Context())
				must(t, err)
				t.Cleanup(func() { must(t, store.Close()) })
				old := s.openOn(farBucket{store.Objects(), c.old}, c.budget)
				answered := make(chan int, 1)
				go func() {
					n := 0
					for entity.Tell(t.Context(), old, "ann", payIn{1}) == nil {
						n++
						<-time.After(250 * time.Millisecond)
					}
					answered <- n
				}()
				pass(20 * time.Second)

				next := s.openOn(farBucket{store.Objects(), c.next}, c.budget)
				s.wantCents(next, <-answered)
			})
		})
	}
}
