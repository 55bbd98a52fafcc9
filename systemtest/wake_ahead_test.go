//go:build slow

package systemtest_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// spell counts the events of a key in the ten minutes after its first one.
type spell struct {
	Events int
	Load   string
}

// spells is an app whose keys emit their spell, and then are gone.
type spells struct {
	*sheaf.Instance[string, sighting, spell]
	t             *testing.T
	over          chan sheaf.Message[spell]
	slow          atomic.Bool // each wake-up takes half a minute
	updates, late atomic.Int32
}

func openSpells(t *testing.T, s *store, more ...sheaf.Outlet) *spells {
	t.Helper()
	v, over := &spells{t: t, over: make(chan sheaf.Message[spell], 1000)}, sheaf.NewOutput[spell]("over")
	sink := sheaf.SinkFunc[spell](func(_ context.Context, m sheaf.Messages[spell]) error {
		for _, x := range m.All {
			v.over <- x
		}
		return nil
	})
	app := sheaf.App[string, sighting, spell]{
		Name: "spells", KeyOf: func(s sighting) string { return s.Key }, Outputs: append(more, over.To(sink)),
		TimeOf: func(s sighting) time.Time { return s.at().AddDate(-2, 0, 0) }, // not ahead of the virtual clock
		Update: func(t *sheaf.Turn, x *spell, e sighting) error {
			if v.updates.Add(1); !t.Existed() {
				t.WakeAt(t.Now().Add(10 * time.Minute))
			}
			if x.Events++; t.Late() {
				v.late.Add(1)
			}
			if e.Key == "large" {
				load := make([]byte, 5<<20)
				_, _ = rand.Read(load) // never fails
				x.Load = string(load)
			}
			return nil
		},
		Wake: func(t *sheaf.Turn, _ string, x *spell) error {
			if v.slow.Load() {
				quiet(30 * time.Second)
			}
			over.Emit(t, spell{Events: x.Events})
			t.Delete()
			return nil
		},
	}
	ctx := storehook.With(storehook.WithSegmentsApart(t.Context()), func(backend.Objects) backend.Objects { return s.faults })
	cfg := small()
	cfg.Epoch = time.Minute // only a Flush seals
	var err error
	if v.Instance, err = sheaf.Open(ctx, cfg, app); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = v.Close(t.Context()) }) // that context has ended, so it seals nothing
	return v
}

// source opens a source, and sends its first events.
func (v *spells) source(name string, events ...sighting) *sheaf.Resumable[sighting] {
	v.t.Helper()
	r, err := v.Resumable(v.t.Context(), name)
	if err == nil {
		err = r.SendBatch(v.t.Context(), 1, events)
	}
	if err != nil {
		v.t.Fatal(err)
	}
	return r
}

func (v *spells) wantAt(e sheaf.Epoch, want map[string]spell) {
	v.t.Helper()
	scan := v.At(v.t.Context(), e)
	if got := maps.Collect(scan.All()); scan.Err() != nil || !maps.Equal(got, want) {
		v.t.Errorf("epoch %d: got %v, %v, want %v", e, got, scan.Err(), want)
	}
}

// TestWakeupsRunInTheEpochOfTheirTime: the time moves only at the barrier, so an older event of the same epoch is not late.
func TestWakeupsRunInTheEpochOfTheirTime(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		v := openSpells(t, s)
		flush(t, v.source("a", sighting{"short", 1}, sighting{"long", 20}, sighting{"short", 2}))
		sealed := v.Status().Epoch
		if got := <-v.over; got.Value != (spell{Events: 2}) || got.Position.Epoch != sealed || v.late.Load() > 0 {
			t.Errorf("got %+v, want two events, none late, in epoch %d", got, sealed)
		}
		v.wantAt(sealed, map[string]spell{"long": {Events: 1}})
	})
}

func TestResultSeesAKeyBeforeItsWakeup(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		keys := sheaf.NewResult("keys", func(n *int, _ string, _ *spell) { *n++ }, func(n *int, more int) { *n += more })
		v := openSpells(t, s, keys.To(&results[int]{}))
		flush(t, v.source("a", sighting{"short", 1}, sighting{"long", 20}))
		v.wantAt(v.Status().Epoch, map[string]spell{"short": {Events: 1}, "long": {Events: 1}})
	})
}

// TestSlowWakeupsStopNoSeal: the wake-ups of an epoch take longer than its attempt may, and events keep moving the time.
func TestSlowWakeupsStopNoSeal(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		v := openSpells(t, s)
		v.slow.Store(true)
		defer quiet(time.Minute) // for the wake-ups that run
		defer v.slow.Store(false)
		a := v.source("a", sighting{"first", 0})
		flush(t, a)
		for i, sealed := 1, v.Status().Epoch; v.Status().Epoch == sealed; i++ {
			if i == 900 {
				t.Fatalf("no epoch is sealed after %d seconds", i)
			}
			if err := a.Send(t.Context(), uint64(i+1), sighting{fmt.Sprint(i), 20 * i}); err != nil {
				t.Fatal(err)
			}
			quiet(time.Second)
		}
	})
}

// TestSourceThatComesBetweenBarrierAndSeal: a vnode has run a wake-up, and its segment is on its way. The source has an event from before that time.
func TestSourceThatComesBetweenBarrierAndSeal(t *testing.T) {
	t.Parallel()
	early := sighting{"short", 5}
	for _, c := range []struct {
		name        string
		first       string // key of an epoch before
		put, waited time.Duration
		late        int32
	}{
		{"a small state is restored", "small", time.Second, 0, 0},
		{"a large state is sealed first", "large", time.Second, time.Second, 1},
		{"a large state is restored if the seal is slow", "large", time.Minute, 2 * time.Second, 0},
	} {
		for how, attach := range map[string]func(*spells){
			"Resumable": func(v *spells) { v.source("b", early) },
			"Attach": func(v *spells) {
				if _, err := v.Attach(v.t.Context(), "b", paced{"b", []sighting{early}, 1}); err != nil {
					v.t.Fatal(err)
				}
			},
		} {
			t.Run(c.name+"/"+how, func(t *testing.T) {
				bubble(t, func(t *testing.T, s *store) {
					v := openSpells(t, s)
					a := v.source("a", sighting{c.first, 0})
					flush(t, a)
					put := s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Times: 1, Delay: c.put})
					flushed := make(chan error)
					go func() {
						flushed <- errors.Join(a.SendBatch(t.Context(), 2, []sighting{{"short", 1}, {"long", 20}}), a.Flush(t.Context()))
					}()
					<-put.Arrived()
					began := time.Now()
					if attach(v); time.Since(began).Round(time.Second/2) != c.waited {
						t.Errorf("the source waited for %v, want %v", time.Since(began), c.waited)
					}
					if err := <-flushed; err != nil {
						t.Fatal(err)
					}
					quiet(time.Second)
					if n, late := v.updates.Load(), v.late.Load(); late != c.late || n > 4 != (c.late == 0) {
						t.Errorf("four events took %d updates, and %d were late, want %d", n, late, c.late)
					}
				})
			})
		}
	}
}
