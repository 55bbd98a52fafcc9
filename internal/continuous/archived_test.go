//go:build slow

package continuous_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// tieredBucket has moved some objects to an archive class. Each stays there until it is deleted.
type tieredBucket struct {
	backend.Objects
	archived sync.Map
}

func (b *tieredBucket) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	if _, is := b.archived.Load(key); is {
		return nil, errors.New("InvalidObjectState")
	}
	return b.Objects.Get(ctx, key, part)
}

func (b *tieredBucket) Delete(ctx context.Context, key string) error {
	b.archived.Delete(key)
	return b.Objects.Delete(ctx, key)
}

func (b *tieredBucket) List(ctx context.Context, prefix string, yield func(string, int64) bool) error {
	return b.Objects.List(ctx, prefix, func(key string, size int64) bool {
		if _, is := b.archived.Load(key); is && layout.ListsArchivedAsEmpty(ctx) {
			size = 0
		}
		return yield(key, size)
	})
}

func TestStartWritesAnArchivedBackupAnew(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		bucket := &tieredBucket{Objects: s.bucket}
		disk := s.newDisk()
		start := func(disk backend.Objects) *program {
			ctx, cfg := s.hooked(disk, bucket)
			cfg.State.RestoreIfEmpty = true
			cfg.State.VnodeCapacity = 16
			in, err := sheaf.Open(ctx, cfg, votes())
			must(t, err)
			return &program{site: s, in: in}
		}
		p := start(disk)
		p.vote("ann", 3, time.Hour)
		p.close()

		// The rule takes all data, and the points but the newest.
		keys := slices.Sorted(maps.Keys(s.objects(s.bucket, "data/")))
		keys = append(keys, slices.Sorted(maps.Keys(s.objects(s.bucket, "point/")))...)
		for _, key := range keys[:len(keys)-1] {
			bucket.archived.Store(key, true)
		}

		p = start(disk)
		<-time.After(10 * time.Second)
		p.wantWarning("expires or archives objects")
		p.close()
		start(s.newDisk()).close() // it restores through the bucket that refuses what is archived
		s.wantBackedUp(newest(), "ann", 3)
	})
}
