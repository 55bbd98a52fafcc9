//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// fickle is a log whose events a test replaces. Each adds 1 to the key a. It is its own reader, and is slow to close.
type fickle struct {
	ends                    bool // it returns io.EOF behind its last event
	positions               atomic.Pointer[[]uint64]
	at                      atomic.Uint64
	opens, closes, overlaps atomic.Int64
}

func (f *fickle) holds(positions ...uint64) *fickle {
	f.positions.Store(&positions)
	return f
}

func (*fickle) Log() string   { return "fickle" }
func (f *fickle) End() uint64 { return slices.Max(*f.positions.Load()) }

func (f *fickle) Open(_ context.Context, at uint64) (sheaf.Reader[event], error) {
	if f.opens.Add(1) > f.closes.Load()+1 {
		f.overlaps.Add(1)
	}
	f.at.Store(at)
	return f, nil
}

func (f *fickle) Close() error {
	quiet(10 * time.Millisecond)
	f.closes.Add(1)
	return nil
}

func (f *fickle) Read(ctx context.Context, events []event, positions []uint64) (int, error) {
	for ; ctx.Err() == nil; quiet(10 * time.Millisecond) {
		all := *f.positions.Load()
		if i, _ := slices.BinarySearch(all, f.at.Load()+1); i < len(all) {
			events[0], positions[0] = event{Key: "a", Add: 1}, all[i]
			f.at.Store(all[i])
			return 1, nil
		}
		if f.ends {
			return 0, io.EOF
		}
	}
	return 0, ctx.Err()
}

// panicsOnceAt returns an app that calls before, and panics, when it first gets the event at a position.
func panicsOnceAt(position uint64, before func()) tallyApp {
	app, done := tallies(), false
	app.Update = func(turn *sheaf.Turn, s *int64, e event) error {
		if turn.Position() == position && !done {
			done = true
			before()
			panic("once")
		}
		return tally(turn, s, e)
	}
	return app
}

func wantSealedTo(t *testing.T, in *tallyInstance, position uint64, sum int64) {
	t.Helper()
	eventually(t, "the log is sealed", func() bool { return slices.ContainsFunc(in.Cuts(), func(c sheaf.Cut) bool { return c.At == position }) })
	wantTallies(t, "sealed", live(t, in), map[string]int64{"a": sum})
}

func wantChangedLog(t *testing.T, err error, want sheaf.ChangedLogError) {
	t.Helper()
	if got, is := errors.AsType[*sheaf.ChangedLogError](err); !is || *got != want {
		t.Errorf("got %v, want %v", err, &want)
	}
}

func TestReaderIsClosedBeforeTheNextIsOpened(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in, log := s.open(small(), panicsOnceAt(3, func() {})), new(fickle).holds(1, 2, 3)
		attach(t, in, "s", log)
		wantSealedTo(t, in, 3, 3)
		if log.opens.Load() < 2 || log.overlaps.Load() > 0 {
			t.Errorf("%d of %d readers were opened beside another, want none of at least 2", log.overlaps.Load(), log.opens.Load())
		}
	})
}

// TestReplayThatSkipsEventsIsNamed also follows both ways out that the error names.
func TestReplayThatSkipsEventsIsNamed(t *testing.T) {
	t.Parallel()
	for lacks, compacted := range map[uint64][]uint64{1: {7, 8}, 2: {1, 5, 7, 8}, 7: {1, 2, 5, 8}} {
		for _, restored := range []bool{true, false} {
			bubble(t, func(t *testing.T, s *store) {
				log, cfg := new(fickle), small()
				cfg.Epoch = 5 * time.Second
				in := s.open(cfg, panicsOnceAt(7, func() { log.holds(compacted...) }))
				p := producer(t, in, "p")
				send(t, p, event{Key: "a"})
				flush(t, p) // so the next epoch is not due while the log is first read
				attach(t, in, "s", log.holds(1, 2, 5, 7))
				quiet(20 * time.Second)
				wantChangedLog(t, problem(t, in, "read source s"), sheaf.ChangedLogError{Position: lacks})
				if restored {
					log.holds(1, 2, 5, 7, 8)
				} else {
					s.crash(in)
					in = s.open(cfg, tallies())
					attach(t, in, "s", log)
				}
				wantSealedTo(t, in, 8, int64(len(*log.positions.Load())))
				healthy(t, in)
			})
		}
	}
}

// TestLogThatEndsBelowItsCutIsNamed: the problem stays when the new log has grown beyond the cut, and its end does not end the source.
func TestLogThatEndsBelowItsCutIsNamed(t *testing.T) {
	t.Parallel()
	for _, ends := range []bool{false, true} {
		bubble(t, func(t *testing.T, s *store) {
			in := s.open(small(), tallies())
			attach(t, in, "s", new(fickle).holds(1, 2, 3))
			wantSealedTo(t, in, 3, 3)
			closeAll(t, in)
			in, anew := s.open(small(), tallies()), (&fickle{ends: ends}).holds(1)
			attach(t, in, "s", anew)
			quiet(10 * time.Second)
			anew.holds(1, 2, 3, 4)
			wantSealedTo(t, in, 4, 4)
			wantChangedLog(t, problem(t, in, "trust the log of source s"), sheaf.ChangedLogError{Position: 3, Sealed: true})
		})
	}
}

func TestResumableRefusesPositionsThatItWouldDrop(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		r, one := resumable(t, in, "r"), event{Key: "a", Add: 1}
		fault := s.faults.Add(backendtest.Rule{Op: backendtest.Create})
		for _, c := range []struct {
			first uint64
			n     int
			want  error
		}{{0, 2, sheaf.ErrPosition}, {5, 2, nil}, {4, 4, sheaf.ErrPosition}, {5, 3, nil}, {math.MaxUint64, 2, sheaf.ErrPosition}, {0, 0, nil}} {
			wantError(t, fmt.Sprint(c.n, " events from ", c.first), r.SendBatch(t.Context(), c.first, slices.Repeat([]event{one}, c.n)), c.want)
		}
		for at, want := range map[uint64]error{0: sheaf.ErrPosition, 3: sheaf.ErrPosition, 6: nil} {
			wantError(t, fmt.Sprint("event ", at), r.Send(t.Context(), at, one), want)
		}
		s.faults.Remove(fault)
		wantSealedTo(t, in, 7, 3)
	})
}

func TestReplayThatWaitsForLostEventsIsNamed(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		log := new(fickle).holds(1, 2, 3)
		in := s.open(small(), panicsOnceAt(3, func() { log.holds(1, 2) }))
		attach(t, in, "s", log)
		wantChangedLog(t, problem(t, in, "read source s"), sheaf.ChangedLogError{Position: 3})
		log.holds(1, 2, 3)
		wantSealedTo(t, in, 3, 3)
		healthy(t, in)
	})
}
