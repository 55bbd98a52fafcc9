package recent_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/record/recent"
)

type bucket struct {
	backend.Objects
	requests atomic.Int32
}

func (b *bucket) Get(ctx context.Context, _ string, _ backend.Range) ([]byte, error) {
	b.requests.Add(1)
	<-time.After(20 * time.Millisecond)
	return []byte("frame"), ctx.Err()
}

func TestReadersShareARequestButNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, part := new(bucket), backend.Range{Size: 5}
		objects := recent.Share(b, 4)
		read := func() {
			data, err := objects.Get(t.Context(), "segment/1", part)
			if string(data) != "frame" || err != nil {
				t.Errorf("got %q and %v", data, err)
			}
			clear(data)
		}
		wantRequests := func(when string, want int32) {
			if got := b.requests.Swap(0); got != want {
				t.Errorf("%s: got %d requests, want %d", when, got, want)
			}
		}

		var all sync.WaitGroup
		for range 3 {
			all.Go(read)
		}
		all.Wait()
		read()
		wantRequests("four readers", 1)
		read()
		wantRequests("after all have had it", 1)
		<-time.After(time.Minute)

		ended, cancel := context.WithCancel(t.Context())
		cancel()
		go func() { _, _ = objects.Get(ended, "segment/1", part) }()
		synctest.Wait()
		read()
		wantRequests("much later, and behind a reader that fails", 2)
	})
}
