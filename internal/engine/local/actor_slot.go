package local

import (
	"context"
	"fmt"
	"runtime/pprof"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/internal/partition/stall"
	"github.com/sheaf-go/sheaf/vnode"
)

// actorSlot is the place of a vnode in the actor system: its mailbox, and the actor that serves it. Go
// cannot stop a goroutine. So an actor that is stuck in the app is left behind, and a new one goes on
// with the mailbox.
type actorSlot struct {
	vnode      vnode.ID
	timeout    time.Duration // of a turn; 0 for none
	halt       atomic.Bool   // a sender has asked for that since the last look
	runners    *runners
	producerOf func(vnode.ID) actor.Producer
	serve      func() // handles the messages of the mailbox until it is empty

	producer actor.Producer // its actors share what they know of bad events

	// An actor that takes the place of another gets new ones of these, and a restart keeps them.
	watch  *stall.Watch
	labels context.Context // mark the goroutine that runs the actor

	shared atomic.Pointer[stall.Watch] // watch, for goroutines other than the actor and its watcher

	actor actor.Actor
}

// vacate leaves the watch to the actor. So it does with the producer, unless the actor runs none of the
// engine's code again.
func (s *actorSlot) vacate(timedOut bool) {
	if s.watch = stall.NewWatch(s.timeout); !timedOut {
		s.producer = s.producerOf(s.vnode)
	}
	s.shared.Store(s.watch)
	s.labels = pprof.WithLabels(context.Background(), pprof.Labels("sheaf.vnode", s.label()))
}

// label differs from that of every other actor of the process.
func (s *actorSlot) label() string { return fmt.Sprintf("%d@%p", s.vnode, s.watch) }

// occupy is the [actor.Producer] of the slot.
func (s *actorSlot) occupy() actor.Actor {
	s.actor = s.producer()
	return s
}

// replace follows the dismissal of the actor, whose goroutine never returns to the mailbox.
func (s *actorSlot) replace(timedOut bool) {
	s.vacate(timedOut)
	s.occupy()
	s.runners.replace(s.serve)
}

// Receive implements [actor.Actor].
func (s *actorSlot) Receive(ctx actor.Context) {
	pprof.SetGoroutineLabels(s.labels)
	s.actor.Receive(ctx)
}

// Throughput implements [actor.Dispatcher].
func (*actorSlot) Throughput() int { return throughput }

// Schedule implements [actor.Dispatcher].
func (s *actorSlot) Schedule(serve func()) {
	s.serve = serve
	s.runners.schedule(serve)
}

// stackIn finds the functions that the actor has called in the text of a goroutine profile, the
// innermost first.
func (s *actorSlot) stackIn(profile string) (stack []string) {
	for goroutine := range strings.SplitSeq(profile, "\n\n") {
		// Goroutines that the app starts have the label too, but no frame of the actor.
		calls, _, ours := strings.Cut(goroutine, "/vnode.(*Actor[")
		calls, _, _ = strings.Cut(calls, "/vnode.(*actorCore)") // either half of it may have called
		if !ours || !strings.Contains(calls, strconv.Quote(s.label())) {
			continue
		}
		for line := range strings.Lines(calls) {
			f := strings.FieldsFunc(line, func(r rune) bool { return r == '\t' || r == '\n' })
			if len(f) == 4 { // #, address, function, place
				function, _, _ := strings.Cut(f[2], "+0x")
				stack = append(stack, function+" "+f[3])
			}
		}
	}
	return stack
}
