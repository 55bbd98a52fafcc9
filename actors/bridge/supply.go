package bridge

import (
	"context"
	"iter"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/internal/base/backoff"
)

// Demand asks a producer to send its messages with the numbers From to To; see [Supply]. The range may
// have numbers that were sent before, and numbers that the producer does not have yet. It is empty,
// with From above To, if only Sealed has changed.
type Demand struct {
	From, To uint64
	// Sealed says that all messages up to this number are durable. The producer may forget or acknowledge
	// them: only after a rollback or a restore of the store are they demanded again.
	Sealed uint64

	has *atomic.Pointer[uint64] // of the supply that has sent it
}

// UpTo returns the demanded numbers that exist, for a producer whose newest message has the number last.
// It also tells the inlet of that number, so that the status can name a missing message even if no later
// one arrives, and a log that has become shorter.
func (d Demand) UpTo(last uint64) iter.Seq[uint64] {
	if d.has != nil {
		d.has.Store(&last)
	}
	return func(yield func(uint64) bool) {
		for n := d.From; n <= min(d.To, last); n++ {
			if !yield(n) {
				return
			}
		}
	}
}

// Supply makes the actor of c the producer of an [Inlet] on any node. Call it when the actor has
// started. The actor then gets a [Demand] whenever the inlet has room, misses a message, or has sealed
// more. An [*actor.Touch] follows, which it can ignore: no further demand comes until it has got there.
//
// While the inlet cannot be reached or refuses, Supply keeps trying, and the actor gets a [*Refused] for
// each new reason. An inlet serves one producer at a time. Another one is refused with
// [sheaf.ErrAttached], and takes over once the first has been silent for five seconds. So both must have
// the same messages under the same numbers.
//
// Supply spawns a child of the actor, which ends when the actor stops or restarts. To end it earlier,
// stop the PID that Supply returns.
func Supply(c actor.Context, inlet *actor.PID) *actor.PID {
	s := &supply{inlet: receiver{c.ActorSystem(), inlet}, producer: receiver{c.ActorSystem(), c.Self()}}
	return spawnLoop(c, s.run)
}

// supply polls an inlet for a producer.
type supply struct {
	inlet, producer receiver
	has             atomic.Pointer[uint64] // see [Demand.UpTo]
}

func (s *supply) run(ctx context.Context) {
	poll := supplying{Producer: s.producer.pid.Address + "/" + s.producer.pid.Id, Anew: true}
	var told string // the reason that the producer has got since the last reply
	for {
		poll.Has = s.has.Load()
		got, err := s.next(ctx, poll)
		poll.Anew = err != nil // the reply that was lost may have had demands
		switch {
		case ctx.Err() != nil:
			return
		case err == nil:
			told, poll.Sealed = "", got.Sealed
			s.demand(ctx, got)
			continue
		case err.Error() != told:
			told = err.Error()
			s.producer.hand(ctx, &Refused{Err: err})
		}
		_ = backoff.Pause(ctx, firstPause) // the next poll notices the end of ctx
	}
}

// next polls once.
func (s *supply) next(ctx context.Context, poll supplying) (*demanding, error) {
	const what = "its producer"
	got, err := s.inlet.exchange(ctx, request{Supply: &poll}, what, supplyPatience)
	if err == nil && got.Demand == nil {
		return nil, s.inlet.failed(what, "it is no inlet")
	}
	return got.Demand, err
}

// demand passes a reply to the producer, and waits until that has handled it.
func (s *supply) demand(ctx context.Context, got *demanding) {
	for i, r := range got.Ranges {
		m := Demand{From: r.From, To: r.To, Sealed: got.Sealed, has: &s.has}
		if i < len(got.Ranges)-1 {
			s.producer.system.Root.Send(s.producer.pid, m)
		} else {
			s.producer.hand(ctx, m)
		}
	}
}
