//go:build slow

package bridge_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

func TestMessageIsSealedWholeWhateverItsParserMakesOfIt(t *testing.T) {
	const messages, keys = 200, 7
	bubble(t, func(t *testing.T) {
		var panicked sync.Map
		slow := lists()
		slow.Update = func(_ *sheaf.Turn, s *[]int, w word) error {
			if w.Key == "0" {
				<-time.After(35 * time.Millisecond) // so epochs fall due while the dealer waits
			}
			if _, again := panicked.LoadOrStore(w, true); !again && w.Key == "1" && w.N%50 == 0 {
				panic("the vnode restarts, and reads its events again")
			}
			*s = append(*s, w.N)
			return nil
		}
		dice := rand.New(rand.NewPCG(1, 0))
		put := func(c actor.Context, inlet *actor.PID, n uint64) bool {
			var events []word
			for _, key := range dice.Perm(keys) {
				events = append(events, word{fmt.Sprint(key), int(n)})
			}
			bridge.Put(c, inlet, n, events...)
			return true
		}

		dir := t.TempDir()
		for life, done := 0, false; !done; life++ {
			r := rigOn(t, newSystem(), dir, slow)
			f := &textFile{put: put}
			f.lines.Store(linesOf("", messages))
			inlet := r.inlet()
			producer := f.start(t, r.system, inlet)
			<-time.After(3 * time.Second)
			var cut uint64 // the first epoch may wait for more of the slow key's events than fit into a life
			for _, c := range r.in.Cuts() {
				cut = c.At
			}
			if cut%65536 != 0 {
				t.Errorf("life %d: the cut %d lies inside a message", life, cut)
			}
			if done = cut == messages*65536; done {
				for key := range keys {
					r.wantLines(fmt.Sprint(key), 1, messages)
				}
			}
			dir = crashImage(t, dir)
			r.stop(producer)
			r.stop(inlet)
			if life > 50 {
				t.Fatalf("the cut stays at %d", cut)
			}
		}
	})
}

func TestNextLineOfAQuietLogIsTakenAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r, f := newRig(t, newSystem(), lists(), bridge.Config{}), new(textFile)
		f.lines.Store(linesOf("a", 0))
		f.start(t, r.system, r.inlet())
		for i, quiet := range []time.Duration{time.Second, 13 * time.Second, 2 * time.Minute} {
			<-time.After(quiet)
			f.lines.Store(linesOf("a", 20*(i+1)))
			<-time.After(300 * time.Millisecond)
			r.wantLines("a", 1, 20*(i+1))
			if got := problems(r.in); got != "" {
				t.Errorf("after %v without a line: %s", quiet, got)
			}
		}
	})
}

func TestFiniteLogEndsItsInlet(t *testing.T) {
	for _, lines := range []int{0, 100} {
		bubble(t, func(t *testing.T) {
			here, there, _ := nodes(t)
			r, f := newRig(t, here, lists(), bridge.Config{}), &textFile{ends: true}
			f.lines.Store(linesOf("a", lines))
			inlet := r.inlet()
			f.start(t, there, inlet)
			eventually(t, "the end", func() bool { return f.last.Load() != nil && f.last.Load().Ended })
			if cuts := r.in.Cuts(); f.last.Load().Sealed != uint64(lines) || len(cuts) != 1 || !cuts[0].Ended {
				t.Errorf("got %+v and the cuts %+v, want an end at %d", f.last.Load(), cuts, lines)
			}

			f.lines.Store(linesOf("a", lines+5))
			r.awaitProblem("but its producer has more")
			r.wantLines("a", 1, lines)
			r.stop(inlet)
			_, err := bridge.Inlet(t.Context(), r.in, "lines", bridge.Config{})
			wantError(t, "an inlet that has ended", err, sheaf.ErrClosed)

			wantError(t, "reopen", r.in.ReopenSource(t.Context(), "lines"), nil)
			r.inlet()
			f.awaitSealed(t, uint64(lines+5))
			r.wantLines("a", 1, lines+5)
		})
	}
}

func TestDeadLettersAndStatusHaveTheNumbersOfMessages(t *testing.T) {
	bubble(t, func(t *testing.T) {
		var mu sync.Mutex // guards got
		var got []string
		a := lists()
		a.RejectTo = sheaf.NewOutput[sheaf.DeadLetter[word]]("letters")
		a.Outputs = []sheaf.Outlet{a.RejectTo.To(sheaf.SinkFunc[sheaf.DeadLetter[word]](
			func(_ context.Context, m sheaf.Messages[sheaf.DeadLetter[word]]) error {
				mu.Lock()
				defer mu.Unlock()
				for _, x := range m.All {
					got = append(got, fmt.Sprintf("%d %s %s", x.Value.Message, x.Value.Data, x.Value.Reason))
				}
				return nil
			}))}
		here, there, _ := nodes(t)
		r := newRig(t, here, a, bridge.Config{})
		var registryIsUp atomic.Bool
		f := &textFile{put: func(c actor.Context, inlet *actor.PID, n uint64) bool {
			switch {
			case n == 3:
				bridge.PutUndecodable(c, inlet, n, []byte("x,y"), errors.New("no number"))
			case n == 4 && !registryIsUp.Load():
				bridge.PutUndecodable(c, inlet, n, nil, fmt.Errorf("the registry is down: %w", sheaf.ErrTryAgain))
			case n == 5:
				bridge.Put(c, inlet, n, word{"b", 1}, word{"c", 2})
			default:
				return false
			}
			return true
		}}
		f.lines.Store(linesOf("a", 6))
		f.start(t, there, r.inlet())
		r.awaitProblem("the registry is down")
		f.awaitSealed(t, 3)
		if in := r.in.Status().Sources[0].Inlet; in.Name != "lines" || in.Read != 3 || in.Sealed != 3 || in.End != 6 {
			t.Errorf("got the status %+v, want 3 of 6 messages", in)
		}

		wantError(t, "a sealed message", r.in.SkipEvent(t.Context(), "lines", 3), sheaf.ErrRepair)
		wantError(t, "a message that arrives", r.in.SkipEvent(t.Context(), "lines", 5), nil)
		registryIsUp.Store(true)
		f.awaitSealed(t, 6)
		wantError(t, "close", r.in.Close(t.Context()), nil)
		skipped := "5  " + sheaf.ErrSkipped.Error()
		if len(got) != 3 || !strings.HasPrefix(got[0], "3 x,y ") || got[1] != skipped || got[2] != skipped {
			t.Errorf("got the letters %q, want one of message 3 and two of message 5", got)
		}
	})
}

func TestInstanceClosesWithoutTheProducerAfterAVnodeHasRestarted(t *testing.T) {
	bubble(t, func(t *testing.T) {
		gone := make(chan struct{})
		var panicked atomic.Bool
		a := lists()
		a.Update = func(_ *sheaf.Turn, s *[]int, w word) error {
			if w.N == 10 && !panicked.Swap(true) {
				<-gone
				panic("once")
			}
			*s = append(*s, w.N)
			return nil
		}
		dir, f := t.TempDir(), new(textFile)
		r := rigOn(t, newSystem(), dir, a)
		f.lines.Store(linesOf("a", 20))
		producer := f.start(t, r.system, r.inlet())
		<-time.After(time.Second)
		r.stop(producer)
		close(gone)
		wantError(t, "close", r.in.Close(t.Context()), nil)
		rigOn(t, newSystem(), dir, a).wantLines("a", 1, 20)
	})
}

// The first producer has said that the log ends at 10, but has not delivered that line.
func TestEndOfAnEarlierProducerIsForgotten(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		inlet := r.inlet()
		first := &textFile{ends: true, put: func(_ actor.Context, _ *actor.PID, n uint64) bool { return n == 10 }}
		first.lines.Store(linesOf("a", 10))
		pid := first.start(t, r.system, inlet)
		<-time.After(2 * time.Second)
		r.stop(pid)
		second := &textFile{put: func(actor.Context, *actor.PID, uint64) bool {
			<-time.After(time.Millisecond)
			return false
		}}
		second.lines.Store(linesOf("a", 20))
		second.start(t, r.system, inlet)
		<-time.After(time.Minute)
		r.wantCount("a", 20)
	})
}

// The producer dies before it has acted on the end, and the inlet's actor restarts.
func TestProducerLearnsOfTheEndAfterARestart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		here, there, _ := nodes(t)
		r := newRig(t, here, lists(), bridge.Config{})
		fail := actor.WithReceiverMiddleware(func(next actor.ReceiverFunc) actor.ReceiverFunc {
			return func(c actor.ReceiverContext, e *actor.MessageEnvelope) {
				if e.Message == "panic" {
					panic("restart")
				}
				next(c, e)
			}
		})
		props, err := bridge.Inlet(t.Context(), r.in, "lines", bridge.Config{}, fail)
		wantError(t, "open", err, nil)
		inlet := here.Root.Spawn(props)
		defer r.stop(inlet)
		first, second := &textFile{ends: true}, &textFile{ends: true}
		first.lines.Store(linesOf("a", 10))
		second.lines.Store(linesOf("a", 10))
		producer := first.start(t, there, inlet)
		eventually(t, "the end", func() bool { cuts := r.in.Cuts(); return len(cuts) > 0 && cuts[0].Ended })
		there.Root.Stop(producer)
		here.Root.Send(inlet, "panic")
		second.start(t, there, inlet)
		<-time.After(time.Minute)
		if last := second.last.Load(); last == nil || !last.Ended {
			t.Errorf("last demand %+v, refusal: %v; problems: %s", last, second.refusal.Load(), problems(r.in))
		}
	})
}

func TestUndecodableMessageMayHaveAnyReason(t *testing.T) {
	for _, why := range []error{io.EOF, io.ErrUnexpectedEOF, sheaf.ErrClosed, &sheaf.Progress{Position: 1}} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, newSystem(), lists(), bridge.Config{})
			f := &textFile{ends: true, fingerprints: true, put: func(c actor.Context, to *actor.PID, n uint64) bool {
				if n%2 == 0 {
					bridge.PutUndecodable(c, to, n, nil, why)
				}
				return n%2 == 0
			}}
			f.lines.Store(linesOf("a", 10))
			f.start(t, r.system, r.inlet())
			<-time.After(20 * time.Second)
			if got := r.list("a"); !slices.Equal(got, []int{1, 3, 5, 7, 9}) || !f.last.Load().Ended {
				t.Errorf("%T %v: got %v, %+v; problems: %s", why, why, got, *f.last.Load(), problems(r.in))
			}
		})
	}
}

func TestLargestMessagesOnTwoInlets(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		var files []*textFile
		for name, pending := range map[string]int{"x": 1, "y": 3} {
			props, err := bridge.Inlet(t.Context(), r.in, name, bridge.Config{Pending: pending})
			wantError(t, "open", err, nil)
			inlet := r.system.Root.Spawn(props)
			t.Cleanup(func() { r.stop(inlet) })
			f := &textFile{ends: true, fingerprints: true, put: func(c actor.Context, to *actor.PID, n uint64) bool {
				bridge.Put(c, to, n, slices.Repeat([]word{{name, int(n)}}, int(n%2)*65536)...)
				return true
			}}
			f.lines.Store(linesOf("a", 6))
			f.start(t, r.system, inlet)
			files = append(files, f)
		}
		<-time.After(30 * time.Second)
		r.wantCount("x", 3*65536)
		r.wantCount("y", 3*65536)
		for _, f := range files {
			if !f.last.Load().Ended {
				t.Errorf("no end: %+v", *f.last.Load())
			}
		}
	})
}

// One event of a message always panics, and another times out. The others count.
func TestPoisonEventSparesTheRestOfItsMessage(t *testing.T) {
	bubble(t, func(t *testing.T) {
		a, never := lists(), make(chan struct{})
		a.TurnTimeout = time.Second
		a.DeadLetter = func(sheaf.Rejected[word]) {}
		a.Update = func(_ *sheaf.Turn, s *[]int, w word) error {
			switch w.N {
			case -2:
				panic("poison")
			case -4:
				<-never
			}
			*s = append(*s, w.N)
			return nil
		}
		r := newRig(t, newSystem(), a, bridge.Config{})
		defer close(never)
		f := &textFile{ends: true, put: func(c actor.Context, to *actor.PID, n uint64) bool {
			bridge.Put(c, to, n, word{"b", -int(n)}, word{"a", int(n)})
			return true
		}}
		f.lines.Store(linesOf("a", 6))
		f.start(t, r.system, r.inlet())
		<-time.After(time.Minute)
		r.wantCount("a", 6)
		r.wantCount("b", 4)
	})
}
