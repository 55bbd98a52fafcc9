//go:build slow

package continuous_test

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/record/layout"
	"github.com/sheaf-go/sheaf/view"
)

// A view follows the records of a bucket, which carry megabytes. A backup copies them, and restores.
func TestLargeRecordsAreFollowedAndBackedUp(t *testing.T) {
	type page struct {
		Key  string
		Data []byte
	}
	app := sheaf.App[string, page, []byte]{
		Name: "pages", KeyOf: func(p page) string { return p.Key },
		Update: func(_ *sheaf.Turn, state *[]byte, p page) error {
			*state = p.Data
			return nil
		},
	}
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		ctx, cfg := s.hooked(disk, s.bucket)
		in, err := sheaf.Open(storehook.WithRoom(ctx, layout.MaxCarriedLarge), cfg, app)
		must(t, err)
		openView := func(store backend.Objects) *view.View[string, []byte] {
			ctx := storehook.With(t.Context(), func(backend.Objects) backend.Objects { return store })
			v, err := view.Open(ctx, backend.Local(t.TempDir()), view.Config[string, []byte]{})
			must(t, err)
			t.Cleanup(func() { v.Close() })
			return v
		}
		follower := openView(disk)

		pages := map[string][]byte{}
		for i := range 4 {
			p := page{fmt.Sprint(i), make([]byte, 3<<20)}
			_, _ = rand.Read(p.Data)
			pages[p.Key] = p.Data
			_, err := sheaf.Ask[sheaf.Ignored](ctx, in, p)
			must(t, err)
			<-time.After(5 * time.Second)
		}
		must(t, in.Close(ctx))
		if largest := slices.Max(slices.Collect(maps.Values(s.objects(disk, layout.Ledger)))); largest < 3<<20 {
			t.Fatalf("the largest record has %d bytes, so the test proves nothing", largest)
		}

		s.wantWhole()
		restored := openView(s.restored(lifecycle.RestoreOptions{}))
		for name, v := range map[string]*view.View[string, []byte]{"follower": follower, "restored": restored} {
			for key, want := range pages {
				if got, _ := v.Get(key); !slices.Equal(got, want) {
					t.Errorf("%s: page %s has %d bytes that are not those written", name, key, len(got))
				}
			}
		}
	})
}
