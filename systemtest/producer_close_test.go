//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// An event that is sent while its producer is being closed is either sealed or refused (I4).
func TestCloseOfAProducerSealsWhatItTook(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Delay: 20 * time.Millisecond}) // slows the close
		p := producer(t, in, "p")
		var taken atomic.Int64
		var senders, closers sync.WaitGroup
		for i := range 8 {
			senders.Go(func() {
				for {
					if _, err := p.Send(t.Context(), event{Key: fmt.Sprint(i), Add: 1}); err != nil {
						wantError(t, "send", err, sheaf.ErrClosed)
						return
					}
					taken.Add(1)
					quiet(100 * time.Microsecond)
				}
			})
		}
		quiet(250 * time.Millisecond)
		for range 2 {
			closers.Go(func() {
				if err := p.Close(t.Context()); err != nil {
					t.Errorf("close: %v", err)
				}
			})
		}
		closers.Wait()
		s.crash(in)
		senders.Wait()
		if got, want := sum(live(t, s.open(small(), tallies()))), taken.Load(); got != want || want == 0 {
			t.Errorf("after a crash: got %d events, want the %d that were taken", got, want)
		}
	})
}

// The same holds for a resumable producer, which ends with Finish.
func TestFinishSealsWhatAResumableTook(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Delay: 20 * time.Millisecond}) // slows the close
		r := resumable(t, in, "r")
		taken := make(chan int64, 1)
		go func() {
			n := int64(0)
			for r.Send(t.Context(), uint64(n)+1, event{Key: "r", Add: 1}) == nil {
				n++
				quiet(100 * time.Microsecond)
			}
			taken <- n
		}()
		quiet(250 * time.Millisecond)
		var finishers sync.WaitGroup
		for range 2 {
			finishers.Go(func() {
				if err := r.Finish(t.Context()); err != nil {
					t.Errorf("finish: %v", err)
				}
			})
		}
		finishers.Wait()
		s.crash(in)
		if got, want := sum(live(t, s.open(small(), tallies()))), <-taken; got != want || want == 0 {
			t.Errorf("after a crash: got %d events, want the %d that were taken", got, want)
		}
	})
}

// If Close gives up, its events stay with the producer. Other calls can finish the close, and only then is the name
// free.
func TestCloseThatGaveUpIsFinishedByOthers(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	for name, again := range map[string]func(*tallyInstance, *tallyProducer) error{
		"the next Close":     func(_ *tallyInstance, p *tallyProducer) error { return p.Close(context.Background()) },
		"Flush":              func(_ *tallyInstance, p *tallyProducer) error { return p.Flush(context.Background()) },
		"the instance flush": func(in *tallyInstance, _ *tallyProducer) error { return in.Flush(context.Background()) },
		"the instance close": func(in *tallyInstance, _ *tallyProducer) error { return in.Close(context.Background()) },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				cfg := small()
				cfg.Names = 1
				in := s.open(cfg, tallies())
				p := producer(t, in, "p")
				failing := s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*"})
				send(t, p, event{Key: "a", Add: 1})
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				wantError(t, "close", p.Close(ctx), context.DeadlineExceeded)
				_, err := p.Send(t.Context(), event{Key: "a", Add: 1})
				wantError(t, "send after it", err, sheaf.ErrClosed)
				_, err = in.Producer(t.Context(), "q")
				wantError(t, "open another name", err, sheaf.ErrNames)

				s.faults.Remove(failing)
				if err := again(in, p); err != nil {
					t.Fatal(err)
				}
				if in.Err() == nil {
					producer(t, in, "q")
				}
				if err := p.Close(t.Context()); err != nil {
					t.Errorf("close of what is sealed: %v", err)
				}
				s.crash(in)
				wantTallies(t, "after a crash", live(t, s.open(small(), tallies())), map[string]int64{"a": 1})
			})
		})
	}
}

// Flush returns an error if the instance ends before everything is sealed.
func TestFlushHearsThatTheInstanceEnded(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		p := producer(t, in, "p")
		hold := s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Hold: true})
		send(t, p, event{Key: "a", Add: 1})
		flushed := make(chan error, 1)
		go func() { flushed <- in.Flush(t.Context()) }()
		<-hold.Arrived()
		abort(in)
		wantError(t, "flush", <-flushed, sheaf.ErrClosed)
		wantError(t, "close of the producer", p.Close(t.Context()), sheaf.ErrClosed)
	})
}

// A closed producer is kept until its name is retired, but not the memory of its buffers.
func TestClosedProducersTakeLittleMemory(t *testing.T) {
	cfg := small()
	cfg.State.VnodeCapacity = 256
	in := newStore(t).open(cfg, tallies())
	events := make([]event, 300_000)
	for i := range events {
		events[i] = event{Key: fmt.Sprint(i % 4096), Add: 1}
	}
	before := heap()
	for n := range 6 {
		p := producer(t, in, fmt.Sprint("p", n))
		if _, err := p.SendBatch(t.Context(), events); err != nil {
			t.Fatal(err)
		}
		if err := p.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	heap()
	heap() // a pool keeps its memory for two collections
	if grown := heap() - before; grown > 16<<20 {
		t.Errorf("six closed producers keep %d MiB", grown>>20)
	}
	runtime.KeepAlive(events)
}
