//go:build slow

package inputs_test

import (
	"errors"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf"
)

func TestNumbersThatBeginAnewAreRefused(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		ctx, state := t.Context(), newStore(t)
		rows := func(key string, cents, n int) []event { return slices.Repeat([]event{{key, cents}}, n) }
		wantRefusal := func(err error) {
			t.Helper()
			if !errors.Is(err, sheaf.ErrPosition) {
				t.Errorf("got %v, want ErrPosition", err)
			}
		}
		in := open(t, state, sums("sales"))
		r, err := in.Resumable(ctx, "import")
		must(t, err)
		must(t, r.SendBatch(ctx, 1, rows("monday", 1, 5)))
		wantRefusal(r.SendBatch(ctx, 1, rows("tuesday", 1, 8)))
		must(t, in.Close(ctx))

		// The fingerprint outlasts the epochs of a run in which the producer sends nothing.
		for range 2 {
			in = open(t, state, sums("sales"))
			r, err = in.Resumable(ctx, "import")
			must(t, err)
			wantRefusal(r.Send(ctx, 5, event{"tuesday", 1}))
			send(t, in, event{"other", 1})
			must(t, in.Close(ctx))
		}

		// Only the key of a repeat is compared.
		in = open(t, state, sums("sales"))
		r, err = in.Resumable(ctx, "import")
		must(t, err)
		must(t, r.SendBatch(ctx, 1, rows("monday", 10, 6)))
		must(t, r.Flush(ctx))
		wantSum(t, in, "monday", 15)
		wantSum(t, in, "tuesday", 0)
	})
}
