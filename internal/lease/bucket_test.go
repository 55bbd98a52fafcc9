package lease_test

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/sheaf-go/sheaf/backend"
)

// bucket holds objects in memory.
type bucket struct {
	mu      sync.Mutex // guards objects
	objects map[string][]byte
}

func newBucket() *bucket { return &bucket{objects: map[string][]byte{}} }

// change lets a function see and change the objects.
func (b *bucket) change(do func(objects map[string][]byte)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	do(b.objects)
}

// The sorts of requests.
const (
	opCreate = "create"
	opPut    = "put"
	opDelete = "delete"
	opGet    = "get"
	opList   = "list"
)

// line is the way of one host to a bucket. Its function decides when a request arrives, how often, and
// whether its answer returns.
type line struct {
	bucket *bucket
	pass   func(ctx context.Context, op string, arrive func()) error
}

// ask makes a request, and returns the answer to its first arrival.
func ask[T any](ctx context.Context, l line, op string, request func(objects map[string][]byte) T) (T, error) {
	answers := make(chan T, 2) // no request arrives more often
	arrive := func() { l.bucket.change(func(objects map[string][]byte) { answers <- request(objects) }) }
	if err := l.pass(ctx, op, arrive); err != nil {
		return *new(T), err
	}
	return <-answers, nil
}

func (l line) Create(ctx context.Context, key string, data []byte) error {
	existed, err := ask(ctx, l, opCreate, func(objects map[string][]byte) bool {
		_, exists := objects[key]
		if !exists {
			objects[key] = data
		}
		return exists
	})
	if existed {
		return backend.ErrExists
	}
	return err
}

func (l line) Put(ctx context.Context, key string, data []byte) error {
	_, err := ask(ctx, l, opPut, func(objects map[string][]byte) bool {
		objects[key] = data
		return true
	})
	return err
}

func (l line) Delete(ctx context.Context, key string) error {
	_, err := ask(ctx, l, opDelete, func(objects map[string][]byte) bool {
		delete(objects, key)
		return true
	})
	return err
}

func (l line) Get(ctx context.Context, key string, _ backend.Range) ([]byte, error) {
	data, err := ask(ctx, l, opGet, func(objects map[string][]byte) []byte { return objects[key] })
	if err == nil && data == nil {
		return nil, backend.ErrNotFound
	}
	return data, err
}

func (l line) List(ctx context.Context, prefix string, yield func(string, int64) bool) error {
	keys, err := ask(ctx, l, opList, func(objects map[string][]byte) []string {
		return slices.Sorted(maps.Keys(objects))
	})
	for _, key := range keys {
		if strings.HasPrefix(key, prefix) && !yield(key, 1) {
			break
		}
	}
	return err
}
