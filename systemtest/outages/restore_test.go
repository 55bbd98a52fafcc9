//go:build slow

package outages_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// single opens the bank as the only process on a bucket.
func single(t *testing.T, objects backend.Objects) *instance {
	ctx := storehook.WithPreload(storehook.With(t.Context(), func(backend.Objects) backend.Objects { return objects }))
	cfg := sheaf.Config{State: backend.ObjectStore("mem://", "bank")}
	in, err := sheaf.Open(ctx, cfg, new(cluster).app(new(member)))
	must(t, err)
	t.Cleanup(func() {
		_ = in.Close(t.Context()) // which has ended
		sleep(2 * time.Minute)
	})
	return in
}

func newObjects(t *testing.T) backend.Objects {
	store, err := backend.InProcess().Open(t.Context())
	must(t, err)
	t.Cleanup(func() { must(t, store.Close()) })
	return store.Objects()
}

// The pause depends on where in an epoch the old process finds the hint.
func TestOverlappingDeployPausesForAboutTenRequests(t *testing.T) {
	t.Parallel()
	for _, takes := range []time.Duration{100 * time.Millisecond, 500 * time.Millisecond} {
		for _, age := range []int{20, 47, 60, 333} {
			synctest.Test(t, func(t *testing.T) {
				bucket := newWay(newObjects(t))
				bucket.extra.Store(int64(takes - requestTakes))
				old, lastAnswer := single(t, bucket), make(chan time.Time)
				go func() {
					var at time.Time
					for i := 0; ; i++ {
						if _, err := sheaf.Ask[int](t.Context(), old, command{Account: fmt.Sprint(i % 20)}); err != nil {
							lastAnswer <- at
							return
						}
						at = time.Now()
					}
				}()
				sleep(time.Duration(age) * takes)
				_, err := sheaf.Ask[int](t.Context(), single(t, bucket), command{Account: "0"})
				must(t, err)
				first := time.Now()
				if gap := first.Sub(<-lastAnswer); gap > 12*takes {
					t.Errorf("with requests of %v, after %d of them: nobody answers for %v", takes, age, gap)
				}
			})
		}
	}
}

// weakStore serves one read at a time. As a server does, it also serves those whose client has given up.
type weakStore struct {
	backend.Objects
	server         chan struct{}
	reads, givenUp atomic.Int64
}

// Get implements [backend.Objects]. Its tries are those of the store's client.
func (s *weakStore) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	for deadline := 2 * time.Second; ; deadline *= 2 {
		s.reads.Add(1)
		served := make(chan struct{})
		go func() {
			s.server <- struct{}{}
			sleep(100 * time.Millisecond)
			<-s.server
			close(served)
		}()
		select {
		case <-served:
			return s.Objects.Get(ctx, key, part)
		case <-time.After(deadline):
			s.givenUp.Add(1)
		}
	}
}

func TestRestoreDoesNotSwampAWeakStore(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		objects := newObjects(t)
		first := single(t, objects)
		for i := range 700 { // each leaves a segment, of which many stay
			_, err := sheaf.Ask[int](t.Context(), first, command{Account: fmt.Sprint(i)})
			must(t, err)
		}
		must(t, first.Close(t.Context()))

		weak := &weakStore{Objects: objects, server: make(chan struct{}, 1)}
		st := single(t, weak).Status()
		if st.Segments < 50 || weak.givenUp.Load() > weak.reads.Load()/10 {
			t.Errorf("of %d reads for %d segments, %d were given up", weak.reads.Load(), st.Segments, weak.givenUp.Load())
		}
	})
}
