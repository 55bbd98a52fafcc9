//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// slowCodec takes its time to encode a state.
type slowCodec struct{ sheaf.Codec[int64] }

func (c slowCodec) Append(dst []byte, v *int64) ([]byte, error) {
	<-time.After(50 * time.Millisecond)
	return c.Codec.Append(dst, v)
}

// The vnode may answer a read after its caller has given up. The race detector finds memory that both use.
func TestReadMayBeGivenUp(t *testing.T) {
	t.Parallel()
	app, cfg := tallies(), small()
	app.StateCodec, cfg.Epoch = slowCodec{sheaf.CBOR[int64]()}, time.Hour
	in := newStore(t).open(cfg, app)
	send(t, producer(t, in, "p"), event{Key: "a", Add: 1})
	wantState(t, in, "a", 1)
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { _, _, _ = in.Get(t.Context(), "a") })
	<-time.After(10 * time.Millisecond)
	for _, read := range []func(context.Context) error{
		func(ctx context.Context) error { _, _, err := in.Get(ctx, "a"); return err },
		func(ctx context.Context) error {
			all := in.Scan(ctx)
			for range all.All() {
			}
			return all.Err()
		},
	} {
		var err error
		for tries := 0; err == nil && tries < 20; tries++ { // on a busy machine the answer may come with the deadline
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			err = read(ctx)
			cancel()
		}
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a read that was given up returned %v", err)
		}
	}
}
