//go:build slow

package bed_test

import (
	"bytes"
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf/backend"
)

// place is the URL of a store. An operator may empty it.
type place struct {
	now atomic.Pointer[backend.Objects]
}

func newPlace(objects backend.Objects) *place {
	p := new(place)
	p.replace(objects)
	return p
}

func (p *place) replace(objects backend.Objects) { p.now.Store(&objects) }
func (p *place) objects() backend.Objects        { return *p.now.Load() }

// Create implements [backend.Objects].
func (p *place) Create(ctx context.Context, key string, data []byte) error {
	return p.objects().Create(ctx, key, data)
}

// Put implements [backend.Objects].
func (p *place) Put(ctx context.Context, key string, data []byte) error {
	return p.objects().Put(ctx, key, data)
}

// Delete implements [backend.Objects].
func (p *place) Delete(ctx context.Context, key string) error { return p.objects().Delete(ctx, key) }

// Get implements [backend.Objects].
func (p *place) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	return p.objects().Get(ctx, key, part)
}

// List implements [backend.Objects].
func (p *place) List(ctx context.Context, prefix string, yield func(string, int64) bool) error {
	return p.objects().List(ctx, prefix, yield)
}

// latestWrite is how long after its caller gave up a write may still take effect.
const latestWrite = time.Second

// slowStore needs time for each request. If the caller gives up a write, that may still take effect later.
type slowStore struct {
	backend.Objects
	chance *dice
	most   time.Duration
}

// Create implements [backend.Objects].
func (s slowStore) Create(ctx context.Context, key string, data []byte) error {
	return s.write(ctx, data, func(ctx context.Context, data []byte) error { return s.Objects.Create(ctx, key, data) })
}

// Put implements [backend.Objects].
func (s slowStore) Put(ctx context.Context, key string, data []byte) error {
	return s.write(ctx, data, func(ctx context.Context, data []byte) error { return s.Objects.Put(ctx, key, data) })
}

// Delete implements [backend.Objects].
func (s slowStore) Delete(ctx context.Context, key string) error {
	return s.write(ctx, nil, func(ctx context.Context, _ []byte) error { return s.Objects.Delete(ctx, key) })
}

// Get implements [backend.Objects].
func (s slowStore) Get(ctx context.Context, key string, part backend.Range) ([]byte, error) {
	s.chance.pause(ctx, s.most)
	return s.Objects.Get(ctx, key, part)
}

func (s slowStore) write(ctx context.Context, data []byte, do func(context.Context, []byte) error) error {
	s.chance.pause(ctx, s.most)
	if ctx.Err() != nil {
		if late := bytes.Clone(data); s.chance.draw(2) == 0 {
			time.AfterFunc(time.Duration(s.chance.draw(int(latestWrite))), func() { _ = do(context.Background(), late) })
		}
		return fmt.Errorf("%w: %w", backend.ErrUnknown, context.Cause(ctx))
	}
	err := do(ctx, data)
	s.chance.pause(ctx, s.most)
	if ctx.Err() != nil {
		return fmt.Errorf("%w: %w", backend.ErrUnknown, context.Cause(ctx))
	}
	return err
}
