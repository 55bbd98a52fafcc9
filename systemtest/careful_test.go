//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

// picky is a codec that writes carts of the year 666, and cannot read them.
type picky struct{ sheaf.Codec[cart] }

func (c picky) Decode(src []byte, b *cart) error {
	if err := c.Codec.Decode(src, b); err != nil || b.Seen.Year() != 666 {
		return err
	}
	return errors.New("no such year")
}

// TestEventThatLeavesAnUnfitStateIsRejected: it changes nothing, and the events around it are sealed, also those of its own key.
func TestEventThatLeavesAnUnfitStateIsRejected(t *testing.T) {
	t.Parallel()
	fold := func(_ *total, _ string, b *cart) {
		if b.Seen.Year() == 666 {
			panic("no such year")
		}
	}
	for name, c := range map[string]struct {
		year   int
		change func(*cartApp)
	}{
		"not encoded": {50_000, func(*cartApp) {}},
		"not decoded": {666, func(app *cartApp) { app.StateCodec = picky{sheaf.CBOR[cart]()} }},
		"not folded": {666, func(app *cartApp) {
			app.Outputs = []sheaf.Outlet{sheaf.NewResult("total", fold, (*total).merge).To(&inbox{})}
		}},
		"with KeysOf": {50_000, func(app *cartApp) {
			app.KeyOf, app.KeysOf = nil, func(keys []string, p parcel) []string { return append(keys, p.Key) }
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withEachProducer(t, func(t *testing.T, s *store, open func(*cartInstance) pusher) {
				app, rejected := carts(), map[uint64]any{}
				app.DeadLetter = func(r sheaf.Rejected[parcel]) {
					if e, is := errors.AsType[*sheaf.StateError](r.Err); is {
						rejected[r.Position] = e.Key
					}
				}
				c.change(&app)
				all := []parcel{tea("a", 1), tea("a", 10), tea("new", 10), tea("a", 2), tea("b", 1)}
				all[1].Year, all[2].Year = c.year, c.year
				in := s.openCarts(oneVnode(), app)
				open(in).must(t, all...)
				flush(t, in)
				if err := in.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
				if want := (map[uint64]any{2: "a", 3: "new"}); !maps.Equal(rejected, want) {
					t.Errorf("rejected %v, want %v", rejected, want)
				}
				in = s.openCarts(oneVnode(), app)
				wantTeas(t, in, "a", 3)
				wantTeas(t, in, "b", 1)
				wantTeas(t, in, "new", 0)
			})
		})
	}
}

func TestWakeupThatLeavesAnUnfitStateIsRejected(t *testing.T) {
	t.Parallel()
	withEachProducer(t, func(t *testing.T, s *store, open func(*cartInstance) pusher) {
		app := carts()
		app.DeadLetter = nil
		app.Update = func(turn *sheaf.Turn, b *cart, p parcel) error {
			turn.WakeAt(turn.Now().Add(time.Second))
			return fillCart(turn, b, p)
		}
		app.Wake = func(_ *sheaf.Turn, key string, b *cart) error {
			if b.Items["tea"]++; key == "bad" {
				b.Seen = b.Seen.AddDate(50_000, 0, 0)
			}
			return nil
		}
		in := s.openCarts(oneVnode(), app)
		open(in).must(t, tea("bad", 1), tea("good", 1))
		quiet(time.Minute)
		if err := in.Flush(t.Context()); !errors.As(err, new(*sheaf.StateError)) {
			t.Errorf("flush: got %v, want a StateError", err)
		}
		wantTeas(t, in, "bad", 1)
		wantTeas(t, in, "good", 2)
	})
}

// TestManyPanicsCostLinearWork: one in a hundred events of a hot key panics after it has changed the state and emitted a message.
func TestManyPanicsCostLinearWork(t *testing.T) {
	t.Parallel()
	withEachProducer(t, func(t *testing.T, s *store, open func(*cartInstance) pusher) {
		const n, bad = 10_000, 100
		var updates, letters, messages atomic.Int64
		app, out := carts(), sheaf.NewOutput[string]("out")
		app.Update = func(turn *sheaf.Turn, b *cart, p parcel) error {
			updates.Add(1)
			out.Emit(turn, "")
			return fillCart(turn, b, p)
		}
		app.DeadLetter = func(sheaf.Rejected[parcel]) { letters.Add(1) }
		app.Outputs = []sheaf.Outlet{out.To(sheaf.SinkFunc[string](func(_ context.Context, m sheaf.Messages[string]) error {
			messages.Add(int64(len(m.All)))
			return nil
		}))}
		all := make([]parcel, n)
		for i := range all {
			all[i] = tea("hot", 1)
			all[i].Panics = i%(n/bad) == 0
		}
		in := s.openCarts(oneVnode(), app)
		open(in).must(t, all...)
		flush(t, in)
		quiet(time.Second)
		wantTeas(t, in, "hot", n-bad)
		if updates.Load() > 2*n || letters.Load() < bad || letters.Load() > 2*bad || messages.Load() != n-bad {
			t.Errorf("%d events, of which %d panic: %d updates, %d dead letters, %d messages", n, bad, updates.Load(), letters.Load(), messages.Load())
		}
	})
}

// countingCodec counts the states that a codec encodes.
type countingCodec struct {
	sheaf.Codec[cart]
	encoded *atomic.Int64
}

func (c countingCodec) Append(dst []byte, b *cart) ([]byte, error) {
	c.encoded.Add(1)
	return c.Codec.Append(dst, b)
}

// TestTurnsAreCheapAgainAfterAFault: only for a few epochs does each turn encode its state.
func TestTurnsAreCheapAgainAfterAFault(t *testing.T) {
	withEachProducer(t, func(t *testing.T, s *store, open func(*cartInstance) pusher) {
		app, encoded := carts(), &atomic.Int64{}
		app.StateCodec = countingCodec{sheaf.CBOR[cart](), encoded}
		in := s.openCarts(oneVnode(), app)
		push := open(in)
		push.must(t, parcel{Key: "bad", Year: 50_000})
		for range 4 {
			flush(t, in)
			encoded.Store(0)
			push.must(t, slices.Repeat([]parcel{{Key: "a"}}, 100)...)
		}
		if flush(t, in); encoded.Load() >= 100 {
			t.Errorf("%d states were encoded for 100 events of one key", encoded.Load())
		}
	})
}
