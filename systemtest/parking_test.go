//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// TestOnlyMessagesWaitForASink (I15): for ten minutes the sink is down, and every second changes the whole state.
func TestOnlyMessagesWaitForASink(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink, random, cfg := &memory{}, rand.New(rand.NewPCG(1, 2)), small()
		cfg.Epoch, cfg.State.VnodeCapacity = time.Second, 2
		in := s.open(cfg, echoes(sink))
		p := producer(t, in, "p")
		var want []string
		run := func(seconds int) (largest, said int64) {
			for range seconds {
				for _, key := range numerals(100) {
					send(t, p, event{Key: key, Add: random.Int64()})
				}
				word := fmt.Sprintf("%016x%016x", random.Uint64(), random.Uint64())
				send(t, p, event{Key: "say " + word})
				quiet(time.Second)
				_, size := s.usage("")
				want, largest, said = append(want, word), max(largest, size), said+int64(len(word))
			}
			return largest, said
		}
		before, _ := run(250) // the oldest retained record lists a full history too
		sink.failWith(errSinkDown)
		after, waiting := run(600)
		st := in.Status()
		t.Logf("the store grew by %d bytes, from %d; %d bytes of messages wait, and the state has %d", after-before, before, waiting, st.Bytes)
		if most := 3*waiting + 2*st.Bytes; after-before > most {
			t.Errorf("the store grew by %d bytes, want at most %d", after-before, most)
		}
		if got := st.Outputs[0].Bytes; got < waiting || got > 2*waiting {
			t.Errorf("the status says that %d bytes wait, want a little more than %d", got, waiting)
		}
		sink.failWith(nil)
		sink.want(t, want...)
		quiet(3 * time.Second)
		if n, _ := s.usage("parcel/"); n > 0 || in.Status().Outputs[0].Bytes > 0 {
			t.Errorf("%d parcels are left, and the status says %+v", n, in.Status().Outputs)
		}
	})
}

// TestParkedResultsAreThoseOfTheirEpochs (I6): one of two sinks hangs, writes of parcels fail, and the program crashes. In the end both
// sinks have the same positions, cuts and values.
func TestParkedResultsAreThoseOfTheirEpochs(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		cfg, prompt, late := small(), &inbox{}, &inbox{}
		cfg.Retain = 4
		hangs := sheaf.SinkFunc[total](func(ctx context.Context, _ sheaf.Messages[total]) error { <-ctx.Done(); return ctx.Err() })
		for run := range 3 {
			s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "parcel/*", Rate: .2, After: true})
			s.faults.Add(backendtest.Rule{Op: backendtest.Delete, Key: "parcel/*", Rate: .5})
			in := s.open(cfg, tallies(prompt, hangs))
			attach(t, in, fmt.Sprint("s", run), scripted(repeated(10+run)))
			sealEach(t, producer(t, in, "p"), 15)
			quiet(time.Second)
			s.crash(in)
		}
		if rec := verify(t, s.objects); len(rec.Parcels) == 0 || rec.Floor.Seq < 20 {
			t.Fatalf("got floor %d and the parcels %v, want that old records are gone", rec.Floor.Seq, rec.Parcels)
		}
		s.open(cfg, tallies(prompt, late))
		quiet(time.Second)
		if got, want := late.results(), prompt.results(); !reflect.DeepEqual(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		if n, _ := s.usage("parcel/"); n > 0 {
			t.Errorf("%d parcels are left", n)
		}
	})
}

// TestEpochsWithoutMessagesUseNoBacklog (I15): one message waits, and a caller makes epoch after epoch.
func TestEpochsWithoutMessagesUseNoBacklog(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		cfg, sink := hourly(), &memory{fail: errSinkDown}
		cfg.Backlog = 5
		p := producer(t, s.open(cfg, echoes(sink)), "p")
		sayEach(t, p, "one")
		began := time.Now()
		if sealEach(t, p, 40); time.Since(began) > time.Second {
			t.Errorf("40 epochs took %v", time.Since(began))
		}
		sink.failWith(nil)
		sink.want(t, "one")
	})
}

// TestParkingKeepsUpWithFlushes: it takes longer to read an epoch than to seal one.
func TestParkingKeepsUpWithFlushes(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		sink := &memory{fail: errSinkDown}
		p := producer(t, s.open(small(), echoes(sink)), "p")
		s.faults.Add(backendtest.Rule{Op: backendtest.Get, Key: "segment/*", Delay: 60 * time.Millisecond})
		s.faults.Add(backendtest.Rule{Delay: 10 * time.Millisecond})
		sayEach(t, p, numerals(200)...)
		if rec := newestOf(t, s.objects); rec.Seq-rec.FirstKept() > 64 {
			t.Errorf("the output keeps %d records, more than are retained", rec.Seq-rec.FirstKept())
		}
		sink.failWith(nil)
		sink.want(t, numerals(200)...)
	})
}

// TestLargeBacklogFillsSeveralParcels (I8): a parcel is read into memory as a whole.
func TestLargeBacklogFillsSeveralParcels(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink, out, padding := &memory{fail: errSinkDown}, sheaf.NewOutput[string]("words"), strings.Repeat(" ", 1_000_000)
		app := echoes(sink)
		app.Update = func(turn *sheaf.Turn, _ *int64, e event) error { out.Emit(turn, e.Key+padding); return nil }
		in := s.open(small(), app)
		sayEach(t, producer(t, in, "p"), numerals(24)...)
		if quiet(3 * time.Second); len(verify(t, s.objects).Parcels) != 2 {
			t.Errorf("got the parcels %v, want 2", newestOf(t, s.objects).Parcels)
		}
		sink.failWith(nil)
		closeAll(t, in)
		for i, got := range sink.messages() {
			if got != fmt.Sprint("say ", i, padding) {
				t.Errorf("message %d begins with %.10q", i, got)
			}
		}
		if got := len(sink.messages()); got != 24 {
			t.Errorf("got %d messages, want 24", got)
		}
	})
}

// crampedStore refuses segments and parcels once it has reached a size.
type crampedStore struct {
	backend.Objects
	s     *store
	room  int64
	parks bool
}

func (c *crampedStore) Create(ctx context.Context, key string, data []byte) error {
	_, segments := c.s.usage("segment/")
	_, parcels := c.s.usage("parcel/")
	if !strings.HasPrefix(key, "ledger/") && segments+parcels > c.room || strings.HasPrefix(key, "parcel/") && !c.parks {
		return backend.ErrFull
	}
	return c.Objects.Create(ctx, key, data)
}

// TestStoreThatASinkFilledHeals (I15): parcels have filled the store, or segments that could not be parked. Then the sink returns.
func TestStoreThatASinkFilledHeals(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	for _, parks := range []bool{true, false} {
		bubble(t, func(t *testing.T, s *store) {
			cramped := &crampedStore{Objects: s.objects, s: s, room: 30_000, parks: parks}
			s.faults = backendtest.NewFaults(cramped, 1)
			cfg, sink, random := small(), &memory{fail: errSinkDown}, rand.NewChaCha8([32]byte{})
			cfg.Retain, cfg.SealTimeout = 4, 2*time.Second
			in := s.open(cfg, echoes(sink))
			p := producer(t, in, "p")
			var want []string
			for word := make([]byte, 500); sealsSoon(t, p); quiet(cfg.Epoch) {
				_, _ = random.Read(word)
				want = append(want, fmt.Sprintf("%x", word))
				send(t, p, event{Key: "say " + want[len(want)-1]})
			}
			before := in.Status().Record
			if quiet(30 * time.Second); in.Status().Record > before {
				t.Errorf("%d records were written into the full store", in.Status().Record-before)
			}
			sink.failWith(nil)
			if !sealsSoon(t, p) {
				t.Fatalf("nothing is sealed: %v", in.Status().Problems)
			}
			sink.want(t, want...)
			healthy(t, in)
		})
	}
}

// TestUpgradeWhileASinkIsDown (I15): a newer version takes over the messages that wait. If it cannot read them, the old one goes on
// sealing until the sink has them, or they are dropped.
func TestUpgradeWhileASinkIsDown(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"the same type", "the sink returns", "drop-output"} {
		t.Run(how, func(t *testing.T) {
			virtually(t, func(t *testing.T, c *virtualCluster) {
				sink := &memory{fail: errSinkDown}
				app := echoes(sink)
				old := c.memberWith("n0", app)
				p := producer(t, old, "p")
				sayEach(t, p, "one", "two")
				if app.Version = 1; how != "the same type" {
					app.Outputs = []sheaf.Outlet{sheaf.NewOutput[int64]("words").To(&taker{})}
				}
				c.memberWith("n1", app)
				c.memberWith("n2", app)
				runs := func(want int) {
					t.Helper()
					for range 8 {
						if send(t, p, event{Key: "a", Add: 1}); !sealsSoon(t, p) {
							t.Fatalf("nothing is sealed: %v", old.Status().Problems)
						}
						quiet(time.Second)
					}
					if got := newestOf(t, c.s.objects).StateVersion; got != want {
						t.Fatalf("version %d seals, want %d: %v", got, want, old.Status().Problems)
					}
				}
				if how != "the same type" {
					runs(0)
					problemWith(t, old, "keep one of its members until the sink has them, or discard them with sheaf drop-output")
				}
				switch how {
				case "drop-output":
					c.s.dropOutput("words")
				case "the sink returns":
					sink.failWith(nil)
				}
				if runs(1); how != "drop-output" {
					sink.failWith(nil)
					sink.want(t, "one", "two")
				}
			})
		})
	}
}

// memberWith opens a member of an elastic cluster with an app.
func (c *virtualCluster) memberWith(id string, app tallyApp) *tallyInstance {
	c.t.Helper()
	state := backend.ObjectStore("mem://", id)
	state.VnodeCapacity, state.Discovery, state.Cluster.Listen = 4, backend.DiscoveryDynamic, addressOf(id)
	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	in, err := sheaf.Open(c.on(ctx, c.s.objects), sheaf.Config{State: state, Epoch: c.epoch, Membership: c.roster.Membership(0)}, app)
	if err != nil {
		c.t.Fatal(err)
	}
	abortAtEnd(c.t, in)
	return in
}

// TestBriskSinkIsNotParkedWithinAnEpoch: one epoch keeps a sink busy for more than two seconds.
func TestBriskSinkIsNotParkedWithinAnEpoch(t *testing.T) {
	t.Parallel()
	for callTime, want := range map[time.Duration]int{100 * time.Millisecond: 0, time.Second: 1} {
		bubble(t, func(t *testing.T, s *store) {
			out, app := sheaf.NewOutput[string]("words"), echoes(&memory{})
			slow := func(ctx context.Context, _ sheaf.Messages[string]) error {
				select {
				case <-time.After(callTime):
				case <-ctx.Done():
				}
				return ctx.Err()
			}
			app.Outputs = []sheaf.Outlet{out.To(sheaf.SinkFunc[string](slow))}
			app.Update = func(turn *sheaf.Turn, _ *int64, _ event) error {
				for range 30 * 4096 {
					out.Emit(turn, "")
				}
				return nil
			}
			sayEach(t, producer(t, s.open(small(), app), "p"), "many")
			quiet(2500 * time.Millisecond)
			if got, _ := s.usage("parcel/"); got != want {
				t.Errorf("calls of %v: got %d parcels, want %d", callTime, got, want)
			}
			quiet(30 * callTime)
		})
	}
}
