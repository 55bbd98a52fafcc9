//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/base/hidden"
	"github.com/sheaf-go/sheaf/internal/base/optional"
	"github.com/sheaf-go/sheaf/internal/ledger"
	parcels "github.com/sheaf-go/sheaf/internal/record/parcel"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
	"github.com/sheaf-go/sheaf/merger"
)

// journal is a sink that takes batches, all or nothing, and stores its position.
type journal[M any] struct {
	t     *testing.T
	takes time.Duration // for a call
	veto  func(ctx context.Context, m sheaf.Messages[M]) error
	down  atomic.Bool
	calls atomic.Pointer[[][]sheaf.Messages[M]] // that have succeeded
}

func (j *journal[M]) batches() [][]sheaf.Messages[M] {
	if all := j.calls.Load(); all != nil {
		return *all
	}
	return nil
}

func (j *journal[M]) values() (all []M) {
	for _, m := range slices.Concat(j.batches()...) {
		for _, x := range m.All {
			all = append(all, x.Value)
		}
	}
	return all
}

func (j *journal[M]) Resume(context.Context, string) (at sheaf.MessagePosition, _ error) {
	if j.down.Load() {
		return at, errSinkDown
	}
	if all := j.batches(); len(all) > 0 {
		newest := all[len(all)-1]
		at = newest[len(newest)-1].Last()
	}
	return at, nil
}

func (j *journal[M]) Emit(ctx context.Context, m sheaf.Messages[M]) error {
	return j.EmitBatch(ctx, []sheaf.Messages[M]{m})
}

func (j *journal[M]) EmitBatch(ctx context.Context, batch []sheaf.Messages[M]) error {
	<-time.After(j.takes)
	at, err := j.Resume(ctx, "")
	count := 0
	for _, m := range batch {
		if err == nil && (m.After != at || m.All[0].Position.Epoch != m.Last().Epoch) {
			j.t.Errorf("got the messages %v to %v after %v, at %v", m.All[0].Position, m.Last(), m.After, at)
		}
		if len(m.All) > 4096 {
			j.t.Errorf("got %d messages in an element", len(m.All))
		}
		if at, count = m.Last(), count+len(m.All); err == nil && j.veto != nil {
			err = j.veto(ctx, m)
		}
	}
	if count > 65_536 {
		j.t.Errorf("got %d messages in a call", count)
	}
	if err == nil {
		j.calls.Store(new(append(j.batches(), batch)))
	}
	return err
}

func wantWords(t *testing.T, j *journal[string], want []string) {
	t.Helper()
	if got := j.values(); !slices.Equal(got, want) {
		t.Errorf("the sink has %d messages, want %d: %.200s", len(got), len(want), fmt.Sprint(got))
	}
}

func TestBatchSinkKeepsUpWithAnswers(t *testing.T) {
	slowtest.Costly(t)
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink := &journal[string]{t: t, takes: 50 * time.Millisecond}
		in := s.open(small(), echoes(sink))
		p := producer(t, in, "p")
		s.faults.Add(backendtest.Rule{Op: backendtest.Get, Key: "segment/*", Delay: 20 * time.Millisecond})
		words := numerals(1000)
		for i, word := range words { // 500 a second
			sayEach(t, p, word)
			if quiet(2 * time.Millisecond); i%100 == 99 && i-len(sink.values()) > 250 {
				t.Fatalf("after %d epochs the sink has %d: it is more than half a second late", i, len(sink.values()))
			}
		}
		if rec := newestOf(t, s.objects); parcels.OutputOf(rec, "words").Parked > 0 {
			t.Errorf("messages of a sink that keeps up were parked: %v", rec.Parcels)
		}
		closeAll(t, in)
		wantWords(t, sink, words)
	})
}

func TestCallsGrowOnlyWhileTheyAreQuick(t *testing.T) {
	slowtest.Bulky(t)
	t.Parallel()
	const n = 4096
	for name, c := range map[string]struct {
		takes  time.Duration
		refuse uint64 // number of a message that is refused once
		want   []int
	}{
		"quick":   {want: []int{n, 2 * n, 4 * n, 8 * n, 16 * n, 16 * n, n}},
		"slow":    {takes: time.Second, want: slices.Repeat([]int{n}, 8)},
		"failing": {refuse: 4 * n, want: []int{n, 2 * n, n, 2 * n, 2 * n}},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				sink := &journal[int]{t: t, takes: c.takes, veto: func(_ context.Context, m sheaf.Messages[int]) error {
					if m.Last().N == c.refuse {
						c.refuse = 0
						return errSinkDown
					}
					return nil
				}}
				var want, sizes []int
				for _, size := range c.want {
					for range size {
						want = append(want, len(want))
					}
				}
				out, app := sheaf.NewOutput[int]("numbers"), tallies()
				app.Outputs, app.Update = []sheaf.Outlet{out.To(sink)}, func(turn *sheaf.Turn, _ *int64, _ event) error {
					for _, x := range want {
						out.Emit(turn, x)
					}
					return nil
				}
				in := s.open(small(), app)
				sayEach(t, producer(t, in, "p"), "all")
				closeAll(t, in)
				for _, batch := range sink.batches() {
					sizes = append(sizes, int(batch[len(batch)-1].Last().N-batch[0].All[0].Position.N)+1)
				}
				if !slices.Equal(sizes, c.want) || !slices.Equal(sink.values(), want) {
					t.Errorf("the calls have %v messages, want %v, each once and in order", sizes, c.want)
				}
			})
		})
	}
}

// TestBacklogIsReadSideBySide: after a restart no record is in memory.
func TestBacklogIsReadSideBySide(t *testing.T) {
	slowtest.Costly(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink, cfg, words := &journal[string]{t: t}, small(), numerals(500)
		cfg.Retain = 2000
		sink.down.Store(true)
		in := s.open(cfg, echoes(sink))
		sayEach(t, producer(t, in, "p"), words...)
		s.crash(in)
		gate := &gated{to: sink, open: make(chan struct{})}
		sink.down.Store(false)
		s.open(cfg, echoes(gate))
		s.faults.Add(backendtest.Rule{Delay: 20 * time.Millisecond})
		close(gate.open)
		quiet(time.Second)
		wantWords(t, sink, words)
	})
}

// gated tells its position once open is closed, or at the question of a start.
type gated struct {
	to    *journal[string]
	open  chan struct{}
	asked atomic.Bool
}

func (g *gated) Resume(ctx context.Context, output string) (sheaf.MessagePosition, error) {
	if g.asked.Swap(true) {
		<-g.open
	}
	return g.to.Resume(ctx, output)
}

func (g *gated) Emit(ctx context.Context, m sheaf.Messages[string]) error { return g.to.Emit(ctx, m) }

func (g *gated) EmitBatch(ctx context.Context, batch []sheaf.Messages[string]) error {
	return g.to.EmitBatch(ctx, batch)
}

func TestBatchesAreBoundedAndSpanParcelsAndSegments(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink, words, out := &journal[string]{t: t}, numerals(10_000), sheaf.NewOutput[string]("words")
		sink.down.Store(true)
		app := echoes(sink)
		app.Update = func(turn *sheaf.Turn, said *int64, e event) error {
			for range e.Add {
				out.Emit(turn, words[*said])
				*said++
			}
			return nil
		}
		in := s.open(small(), app)
		p := producer(t, in, "p")
		for i, n := range []int64{1, 0, 8999, 250, 250, 0, 250, 250} {
			send(t, p, event{Key: "k", Add: n})
			if flush(t, p); i == 2 {
				quiet(3 * time.Second) // these are parked
			}
		}
		sink.down.Store(false)
		closeAll(t, in)
		if wantWords(t, sink, words); len(sink.batches()) > 4 {
			t.Errorf("got %d calls, want at most 4", len(sink.batches()))
		}
	})
}

func TestSlowSinkGetsFurtherInShortRuns(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink, words := &journal[string]{t: t}, numerals(150)
		sink.veto = func(ctx context.Context, _ sheaf.Messages[string]) error {
			select {
			case <-time.After(100 * time.Millisecond):
			case <-ctx.Done():
			}
			return ctx.Err()
		}
		sink.down.Store(true)
		in := s.open(small(), echoes(sink))
		sayEach(t, producer(t, in, "p"), words...)
		s.crash(in)
		sink.down.Store(false)
		for range 4 { // none is long enough for all
			in = s.open(small(), echoes(sink))
			quiet(6 * time.Second)
			s.crash(in)
		}
		wantWords(t, sink, words)
	})
}

func TestBatchIsNarrowedToTheEpochThatFails(t *testing.T) {
	t.Parallel()
	for _, hangs := range []bool{false, true} {
		bubble(t, func(t *testing.T, s *store) {
			var bad atomic.Uint64
			sink, words := &journal[string]{t: t}, numerals(40)
			sink.veto = func(ctx context.Context, m sheaf.Messages[string]) error {
				if m.All[0].Value != "bad" {
					return nil
				}
				if bad.Store(uint64(m.Last().Epoch)); hangs {
					<-ctx.Done()
				}
				return errors.New("a bad word")
			}
			sink.down.Store(true)
			in := s.open(small(), echoes(sink))
			sayEach(t, producer(t, in, "p"), slices.Concat(words[:29], []string{"bad 29"}, words[30:])...)
			sink.down.Store(false)
			if quiet(10 * time.Second); hangs {
				problemWith(t, in, "messages of epochs")
			} else {
				wantWords(t, sink, words[:29])
				problemWith(t, in, fmt.Sprintf("--epoch %d --message N): a bad word", bad.Load()))
			}
			skip := ledger.SkippedMessages{Output: "words", First: sheaf.Epoch(bad.Load()), Last: sheaf.Epoch(bad.Load()), N: 1}
			s.edit(func(_ *ledger.Ledger, n, _ *ledger.Record) error { return parcels.Skip(n, skip) })
			quiet(10 * time.Second)
			wantWords(t, sink, words)
			closeAll(t, in)
		})
	}
}

func TestBatchOfResultsHasTheCutsOfEach(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink := &journal[total]{t: t, takes: time.Second}
		in := s.open(small(), tallies(sink))
		events := slices.Repeat([]event{{Key: "a", Add: 1}}, 60)
		ended(t, in, attach(t, in, "log", &script{events: events, chunk: 1, every: 50 * time.Millisecond}))
		closeAll(t, in)
		all := slices.Concat(sink.batches()...)
		for _, m := range all {
			if len(m.All) != 1 || uint64(m.All[0].Value.Sum) != m.Cuts["log"] {
				t.Errorf("got %v at the cuts %v", m.All, m.Cuts)
			}
		}
		if len(all) < 20 || len(sink.batches()) > 6 {
			t.Errorf("got %d results in %d calls", len(all), len(sink.batches()))
		}
	})
}

// TestBatchContinuesAcrossStores: journal checks each After, with its store.
func TestBatchContinuesAcrossStores(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink := &journal[string]{t: t}
		in := s.open(small(), echoes(sink))
		sayEach(t, producer(t, in, "p"), "0", "1")
		closeAll(t, in)
		s.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Epoch: s.opened().Newest.Epoch}})
		sink.takes = time.Second
		sink.down.Store(true)
		in = s.open(small(), echoes(sink))
		sayEach(t, producer(t, in, "p"), "2", "3", "4")
		sink.down.Store(false)
		closeAll(t, in)
		wantWords(t, sink, numerals(5))
		if last := sink.batches()[len(sink.batches())-1]; len(last) != 3 || last[0].After.Store == last[0].Last().Store {
			t.Errorf("the last batch is %v, want three epochs after one of the old store", last)
		}
	})
}

// shouting embeds a sink that takes batches, and overrides Emit.
type shouting struct{ *journal[string] }

func (s shouting) Emit(ctx context.Context, m sheaf.Messages[string]) error {
	m.All[0].Value += "!"
	return s.journal.Emit(ctx, m)
}

func TestEmbeddedBatchSinkDoesNotBypassEmit(t *testing.T) {
	t.Parallel()
	type deeper struct{ shouting }
	for _, wrap := range []func(*journal[string]) sheaf.Sink[string]{
		func(j *journal[string]) sheaf.Sink[string] { return shouting{j} },
		func(j *journal[string]) sheaf.Sink[string] { return &deeper{shouting{j}} },
	} {
		bubble(t, func(t *testing.T, s *store) {
			sink := &journal[string]{t: t, takes: time.Second}
			in := s.open(small(), echoes(wrap(sink)))
			sayEach(t, producer(t, in, "p"), "a", "b", "c")
			closeAll(t, in)
			wantWords(t, sink, []string{"a!", "b!", "c!"})
		})
	}
}

func TestSinkThatFallsBehindIsAProblem(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		slow, quick := &journal[string]{t: t, takes: time.Second}, &journal[total]{t: t, takes: time.Second}
		app := echoes(shouting{slow})
		app.Outputs = append(app.Outputs, totals("total").To(quick))
		in := s.open(small(), app)
		p := producer(t, in, "p")
		for i, word := range numerals(100) {
			sayEach(t, p, word)
			quiet(500 * time.Millisecond)
			all := in.Status().Problems
			if i < 36 && len(all) > 0 || i > 48 && (len(all) != 1 || all[0].Kind != api.ProblemLag || !strings.Contains(fmt.Sprint(all), `"words"`)) {
				t.Fatalf("after %d epochs: got the problems %v", i, all)
			}
		}
		if quiet(time.Minute); len(in.Status().Problems) > 0 {
			t.Errorf("the sink has caught up: got %v", in.Status().Problems)
		}
	})
}

// TestBatchSinkWhoseCallsGrowIsASteadyProblem: it takes all that waits in each call, and so lacks only what was sealed during that call.
func TestBatchSinkWhoseCallsGrowIsASteadyProblem(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink := &journal[string]{t: t}
		sink.veto = func(ctx context.Context, _ sheaf.Messages[string]) error {
			select {
			case <-time.After(1500 * time.Millisecond):
			case <-ctx.Done():
			}
			return ctx.Err()
		}
		in := s.open(small(), echoes(sink))
		p := producer(t, in, "p")
		for i, word := range numerals(80) {
			sayEach(t, p, word)
			if quiet(time.Second); i < 10 && problemOf(in, api.ProblemLag) != nil || i > 30 && problemOf(in, api.ProblemLag) == nil {
				t.Fatalf("after %d epochs: got the problems %v", i, in.Status().Problems)
			}
		}
		if quiet(2 * time.Minute); len(in.Status().Problems) > 0 {
			t.Errorf("the sink has caught up: got %v", in.Status().Problems)
		}
	})
}

func TestSinkThatCatchesUpAfterAnOutageIsNoProblem(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		sink := &journal[string]{t: t, takes: 200 * time.Millisecond}
		sink.down.Store(true)
		in := s.open(small(), echoes(shouting{sink}))
		p := producer(t, in, "p")
		for i, word := range numerals(90) {
			sayEach(t, p, word)
			sink.down.Store(i < 60)
			if quiet(time.Second); problemOf(in, api.ProblemLag) != nil {
				t.Fatalf("after %d epochs: got %v", i, in.Status().Problems)
			}
		}
	})
}

func TestReplacedEmitIsNotBypassed(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		var seen atomic.Int64
		sink, words := &journal[string]{t: t}, numerals(5)
		app := echoes(sink)
		emit := app.Outputs[0].Emit
		app.Outputs[0].Emit = func(ctx context.Context, batch []merger.Encoded) error {
			for _, m := range batch {
				seen.Add(int64(len(m.Messages)))
			}
			return emit(ctx, batch)
		}
		in := s.open(small(), app)
		sayEach(t, producer(t, in, "p"), words...)
		closeAll(t, in)
		if wantWords(t, sink, words); seen.Load() != int64(len(words)) {
			t.Errorf("the program's function saw %d messages, want %d", seen.Load(), len(words))
		}
	})
}

// bulkSink counts the bytes of its calls.
type bulkSink struct {
	hidden.Value[optional.Bulk]
	largest atomic.Int64
}

func (s *bulkSink) Emit(ctx context.Context, m sheaf.Messages[string]) error {
	return s.EmitBatch(ctx, []sheaf.Messages[string]{m})
}

func (s *bulkSink) EmitBatch(_ context.Context, batch []sheaf.Messages[string]) error {
	size := 0
	for _, m := range batch {
		for _, x := range m.All {
			size += len(x.Value)
		}
	}
	s.largest.Store(max(s.largest.Load(), int64(size)))
	return nil
}

// aroundSink is a program's own sink, to which the bounds of a call are promised.
type aroundSink struct{ inner *bulkSink }

func (s aroundSink) Emit(ctx context.Context, m sheaf.Messages[string]) error {
	return s.inner.Emit(ctx, m)
}

func (s aroundSink) EmitBatch(ctx context.Context, batch []sheaf.Messages[string]) error {
	return s.inner.EmitBatch(ctx, batch)
}

func TestOnlyASinkThatTakesBulkGetsLargerCalls(t *testing.T) {
	slowtest.Bulky(t)
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		const each = 128 << 10
		var bare, wrapped bulkSink
		first, second, app := sheaf.NewOutput[string]("bare"), sheaf.NewOutput[string]("wrapped"), tallies()
		app.Outputs = []sheaf.Outlet{first.To(&bare), second.To(aroundSink{&wrapped})}
		app.Update = func(turn *sheaf.Turn, _ *int64, _ event) error {
			for range 100 {
				first.Emit(turn, strings.Repeat("x", each))
				second.Emit(turn, strings.Repeat("x", each))
			}
			return nil
		}
		in := s.open(small(), app)
		sayEach(t, producer(t, in, "p"), "all")
		closeAll(t, in)
		if got, around := bare.largest.Load(), wrapped.largest.Load(); got != 4<<20 || around != 1<<20 {
			t.Errorf("the largest calls have %d and %d bytes, want 4 MiB and 1 MiB", got, around)
		}
	})
}
