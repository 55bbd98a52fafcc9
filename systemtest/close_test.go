//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"go.uber.org/goleak"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

// No goroutine is left after Close, for all kinds of sources and both ways to close. In a bubble any left goroutine
// would fail the test; this test checks it in real time, on a real store.
func TestCloseLeavesNoGoroutine(t *testing.T) {
	running := goleak.IgnoreCurrent()
	for _, patient := range []bool{true, false} {
		cfg := sheaf.Config{State: backend.Local(t.TempDir()), Epoch: 5 * time.Millisecond}
		in, err := sheaf.Open(t.Context(), cfg, tallies(&inbox{}))
		if err != nil {
			t.Fatal(err)
		}
		attach(t, in, "waiting", &script{events: repeated(5000), live: true})
		attach(t, in, "ending", scripted(repeated(5000)))
		push(t, resumable(t, in, "r"), 1, 1000)
		p := producer(t, in, "p")
		send(t, p, repeated(1000)...)
		if patient {
			flush(t, in)
			closeAll(t, in)
		} else {
			abort(in)
		}
		if _, _, err := in.Get(t.Context(), "key 0"); err == nil {
			t.Error("get after close: got no error")
		}
		goleak.VerifyNone(t, running)
	}
}

// Close returns after the last of the instance's goroutines, even if another call ended the instance: at that moment
// none is left, not even one that is about to end.
func TestCloseWaitsForItsGoroutines(t *testing.T) {
	for range 50 {
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 8}}, tallies())
		if err != nil {
			t.Fatal(err)
		}
		var both sync.WaitGroup
		both.Go(func() { closeAll(t, in) })
		closeAll(t, in)
		if left := goroutinesOf("sheaf.(*member", "instance.(*Instance"); left != "" {
			t.Fatalf("after Close:\n%s", left)
		}
		both.Wait()
	}
}

// goroutinesOf returns the stack of a goroutine that runs one of these functions and was not started by a test.
func goroutinesOf(functions ...string) string {
	all := make([]byte, 1<<20)
	for stack := range strings.SplitSeq(string(all[:runtime.Stack(all, true)]), "\n\n") {
		if strings.Contains(stack, "systemtest_test.") {
			continue
		}
		for _, f := range functions {
			if strings.Contains(stack, f) {
				return stack
			}
		}
	}
	return ""
}

// A second Close that does not wait leaves the store open for the first.
func TestImpatientCloseLeavesTheStoreToThePatientOne(t *testing.T) {
	t.Parallel()
	segmentsApart(t)
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		p := producer(t, in, "p")
		hold := s.faults.Add(backendtest.Rule{Op: backendtest.Create, Key: "segment/*", Hold: true})
		send(t, p, event{Key: "a", Add: 1})
		patient := make(chan error)
		go func() { patient <- in.Close(t.Context()) }()
		<-hold.Arrived()
		synctest.Wait()
		abort(in)
		select {
		case <-in.Done(): // then the store is closed
			t.Error("the instance has ended, while the first Close is at work")
		default:
		}
		hold.Release()
		if err := <-patient; err != nil {
			t.Errorf("the first Close: %v", err)
		}
	})
}

// A sink that does not return although its context has ended keeps the instance from ending. Close returns
// nevertheless, with an error that names the sink.
func TestCloseNamesTheSinkThatDoesNotReturn(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		release := make(chan struct{})
		deaf := sheaf.SinkFunc[total](func(context.Context, sheaf.Messages[total]) error { <-release; return nil })
		in := s.open(small(), tallies(&inbox{}, deaf))
		p := producer(t, in, "p")
		send(t, p, event{Key: "a", Add: 1})
		flush(t, p)
		for range 2 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			began := time.Now()
			if err := in.Close(ctx); err == nil || !strings.Contains(err.Error(), `the sink of output "total 1" has not returned`) {
				t.Errorf("close: got %v, want that it names the sink", err)
			}
			cancel()
			if took := time.Since(began); took > 10*time.Second {
				t.Errorf("close took %v with a context of 1s", took)
			}
		}
		close(release)
		<-in.Done()
	})
}

// A sink that fails does not keep an instance from closing for long. The error names its output, and the next start goes on.
func TestCloseLeavesASinkThatFails(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		f, sink := &trouble{}, &inbox{}
		f.on.Store(true)
		broken := sheaf.SinkFunc[total](func(ctx context.Context, m sheaf.Messages[total]) error {
			if f.on.Load() {
				return errors.New("the disk is full")
			}
			return sink.Emit(ctx, m)
		})
		in := s.open(small(), tallies(broken))
		p := producer(t, in, "p")
		send(t, p, event{Key: "a", Add: 1})
		flush(t, p)
		quiet(time.Minute)
		began := time.Now()
		err := in.Close(t.Context())
		if took := time.Since(began); took < time.Second || took > 10*time.Second {
			t.Errorf("close took %v, want some seconds, since the sink may work again", took)
		}
		if err == nil || !strings.Contains(err.Error(), `output "total 0" does not have everything`) || !strings.Contains(err.Error(), "the disk is full") {
			t.Errorf("close: got %v, want that it names the output and the reason", err)
		}
		f.on.Store(false)
		closeAll(t, s.open(small(), tallies(broken)))
		if got := sink.last(t).Value.Sum; got != 1 {
			t.Errorf("after the next start, the sink has the sum %d, want 1", got)
		}
	})
}

// Close seals and emits all accepted events. A source continues after a restart where it was.
func TestCloseSealsAndEmits(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		const n = 3000
		source := &script{events: repeated(n), chunk: 10, every: time.Millisecond}
		sink := &inbox{}
		in := s.open(small(), tallies(sink))
		attach(t, in, "s", source)
		p := producer(t, in, "p")
		send(t, p, repeated(7)...)
		quiet(100 * time.Millisecond)
		closeAll(t, in)
		r := sink.last(t)
		if r.Value.Sum != int64(r.Cuts["s"])+7 || r.Cuts["s"] == 0 || r.Cuts["s"] == n {
			t.Errorf("got %+v at %v, want all of the producer, and a part of the source", r.Value, r.Cuts)
		}
		in = s.open(small(), tallies(sink))
		if got := sum(live(t, in)); got != r.Value.Sum {
			t.Errorf("after a restart: got %d, want %d: nothing was taken that is not emitted", got, r.Value.Sum)
		}
		ended(t, in, attach(t, in, "s", source))
		if got := sum(live(t, in)); got != n+7 {
			t.Errorf("at the end: got %d, want %d", got, n+7)
		}
	})
}

// While an instance closes, it accepts no event that it does not seal.
func TestNothingIsTakenWhileClosing(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		p, r := producer(t, in, "p"), resumable(t, in, "r")
		taken := make(chan int64, 2)
		go func() {
			n := int64(0)
			for {
				if _, err := p.Send(t.Context(), event{Key: "p", Add: 1}); err != nil {
					break
				}
				n++
				quiet(100 * time.Microsecond)
			}
			taken <- n
		}()
		go func() {
			n := int64(0)
			for r.Send(t.Context(), uint64(n)+1, event{Key: "r", Add: 1}) == nil {
				n++
				quiet(100 * time.Microsecond)
			}
			taken <- n
		}()
		quiet(500 * time.Millisecond)
		closeAll(t, in)
		want := <-taken + <-taken
		if got := sum(live(t, s.open(small(), tallies()))); got != want {
			t.Errorf("got %d events, want the %d that were taken", got, want)
		}
	})
}

func TestOneCollectionFreesAClosedInstance(t *testing.T) {
	bubble(t, func(t *testing.T, _ *store) {
		ofTheApp := func() weak.Pointer[inbox] {
			sink := &inbox{}
			in := valueOf(sheaf.Open(t.Context(), small(), tallies(sink)))(t)
			valueOf(producer(t, in, "p").SendBatch(t.Context(), make([]event, 50_000)))(t) // enough for full batches, which are reused
			closeAll(t, in)
			return weak.Make(sink)
		}()
		quiet(time.Minute)
		if runtime.GC(); ofTheApp.Value() != nil {
			t.Error("something still refers to the instance")
		}
	})
}
