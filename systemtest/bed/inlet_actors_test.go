//go:build slow

package bed_test

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"sync/atomic"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/router"

	"github.com/sheaf-go/sheaf/actors/bridge"
)

// givenUp begins the failure of a schedule in which a supervisor has stopped an actor.
const givenUp = "the supervisor has given up"

// inletActors are a producer, a pool of parsers and an inlet, under protoactor's default supervisor.
// The parsers lose and repeat messages. For a while the producer panics at each demand, and a parser at
// one message. Neither may be stopped for that.
type inletActors struct {
	*job
	silent bool // the producer never calls UpTo
	newest func() (n uint64, ends bool)
	parse  func(c actor.Context, inlet *actor.PID, n uint64)

	pushes, fingerprints bool // what the producer does
	lazy                 bool // it reads the log only as far as each demand goes
	returnsEarly         bool // it does not call UpTo if it has no demanded message
	producerOutage       actorOutage
	parserOutage         actorOutage
	badLine              atomic.Uint64 // 0 until it is drawn

	system                *actor.ActorSystem
	inlet, pool, producer *actor.PID
	stopping              atomic.Bool
	sealed                context.Context // ends when the whole log is
	finish                func()
}

// actorOutage is a time in which an actor panics. It begins when the actor first meets it.
type actorOutage struct {
	lasts time.Duration
	ends  atomic.Pointer[time.Time]
}

func (o *actorOutage) meet() {
	o.ends.CompareAndSwap(nil, new(time.Now().Add(o.lasts)))
	if time.Now().Before(*o.ends.Load()) {
		panic("injected")
	}
}

func (a *inletActors) start(inlet *actor.Props) {
	a.pushes = a.draw(2) == 0 || a.silent
	a.fingerprints = a.draw(2) == 0 && !a.silent
	if !a.pushes {
		kind := a.draw(3)
		a.lazy = kind == 1
		a.returnsEarly = kind == 2
	}
	a.fingerprints = a.fingerprints && !a.returnsEarly // they need an answer to every demand
	a.producerOutage.lasts = []time.Duration{0, 0, 200 * time.Millisecond}[a.draw(3)]
	a.parserOutage.lasts = []time.Duration{0, 0, 200 * time.Millisecond, 3 * time.Second}[a.draw(4)]
	a.sealed, a.finish = context.WithCancel(a.p.ctx)

	discard := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	a.system = actor.NewActorSystem(actor.WithLoggerFactory(discard))
	// Without subscribers: the log of dead letters has a goroutine that nobody can end.
	reflect.ValueOf(a.system.EventStream).Elem().SetZero()
	root := a.system.Root
	a.inlet = root.Spawn(inlet)
	a.pool = root.Spawn(router.NewRoundRobinPool(1+a.draw(3), actor.WithFunc(a.receiveLine)))
	a.producer = root.Spawn(actor.PropsFromProducer(func() actor.Actor { return &lineProducer{inletActors: a} }))
}

func (a *inletActors) stop() {
	if a.stopping.Swap(true) {
		return
	}
	a.finish()
	for _, pid := range []*actor.PID{a.producer, a.pool, a.inlet} {
		_ = a.system.Root.StopFuture(pid).Wait()
	}
}

// logHasGrown wakes the producer.
func (a *inletActors) logHasGrown() { a.system.Root.Send(a.producer, logGrew{}) }

// awaitEnd returns when the whole log is sealed, or the process ends.
func (a *inletActors) awaitEnd() error {
	<-a.sealed.Done()
	return a.p.ctx.Err()
}

func (a *inletActors) checkStop(who string) {
	if !a.stopping.Load() {
		a.trace.failf("%s %s of %s", givenUp, who, a.p.name)
	}
}

// receiveLine is a parser.
func (a *inletActors) receiveLine(c actor.Context) {
	switch n := c.Message().(type) {
	case *actor.Stopped:
		a.checkStop("a parser")
	case uint64:
		a.badLine.CompareAndSwap(0, n+uint64(a.draw(20)))
		if n == a.badLine.Load() {
			a.parserOutage.meet()
		}
		for range (29 + a.draw(34)) / 30 { // mostly once, but also never or twice
			a.parse(c, a.inlet, n)
		}
	}
}

// logGrew tells a producer that it may have new messages.
type logGrew struct{}

// lineProducer is one life of the producer of [inletActors].
type lineProducer struct {
	*inletActors
	demanded, sent uint64 // the highest numbers
}

func (p *lineProducer) Receive(c actor.Context) {
	switch m := c.Message().(type) {
	case *actor.Started:
		if p.fingerprints {
			bridge.SupplyWithFingerprints(c, p.inlet, func(n uint64) []byte { return fmt.Append(nil, n) })
		} else {
			bridge.Supply(c, p.inlet)
		}
	case *actor.Stopped:
		p.checkStop("the producer")
	case bridge.Demand:
		p.producerOutage.meet()
		p.answer(c, m)
	case logGrew:
		newest, _ := p.newest()
		for p.pushes && p.sent < min(newest, p.demanded) {
			p.sent++
			c.Send(p.pool, p.sent)
		}
	}
}

func (p *lineProducer) answer(c actor.Context, m bridge.Demand) {
	newest, ends := p.newest()
	if m.Ended || p.silent && ends && m.Sealed >= newest {
		p.finish()
	}
	p.demanded = max(p.demanded, m.To)
	p.sent = max(p.sent, m.Sealed)
	if p.lazy && newest >= p.demanded {
		newest = p.demanded
		ends = false
	}
	if p.returnsEarly && m.From > newest && !ends {
		return
	}
	if p.silent {
		m = bridge.Demand{From: m.From, To: m.To} // this one tells the inlet nothing
	}
	upTo := m.UpTo
	if ends {
		upTo = m.UpToEnd
	}
	for n := range upTo(newest) {
		p.sent = max(p.sent, n)
		c.Send(p.pool, n)
	}
}
