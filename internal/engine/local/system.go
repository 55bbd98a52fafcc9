package local

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"go.uber.org/zap"
	"go.uber.org/zap/exp/zapslog"
	"go.uber.org/zap/zapcore"

	"github.com/sheaf-go/sheaf/internal/partition/stall"
	"github.com/sheaf-go/sheaf/vnode"
)

// System is the actor system of this instance, and the actors that run in it for as long as the instance does. They are spawned
// before any other goroutine uses it.
type System struct {
	process      *Process
	timeout      time.Duration // of a turn; 0 for none
	stopped      chan struct{} // closed when no vnode runs any more
	actors       *actor.ActorSystem
	fatal        actor.PropsOption // makes a panic end the instance
	runners      *runners          // run the turns of vnodes
	vnodes       []*actor.PID      // one for each vnode, also of other instances; none for a client
	slots        []*actorSlot      // of vnodes
	supervisor   *actor.PID
	follower     *actor.PID
	checkpointer *actor.PID // nil for a client
}

func newSystem(p *Process, timeout time.Duration) *System {
	return &System{process: p, timeout: timeout, stopped: make(chan struct{}), fatal: actor.WithGuardian(&guardian{p.Stop})}
}

// Start starts the actor system. It asks resolve for the actors of other instances; nil if there are none.
func (a *System) Start(resolve actor.AddressResolver) {
	a.actors = actor.NewActorSystem(
		actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return quiet(a.process.Log()) }),
	)
	answerDeadLetters(a.actors)
	a.actors.ProcessRegistry.Address = a.process.Self().Instance
	if resolve != nil {
		a.actors.ProcessRegistry.RegisterAddressResolver(resolve)
	}
	a.runners = newRunners(a.process.Capacity())
}

// Spawn spawns an actor that is never restarted: its panic ends the instance.
func (a *System) Spawn(x actor.Actor) *actor.PID {
	return a.actors.Root.Spawn(actor.PropsFromProducer(func() actor.Actor { return x }, a.fatal, actor.WithDispatcher(roomy{})))
}

// SpawnFollower spawns the receiver of TellFollower.
func (a *System) SpawnFollower(x actor.Actor) { a.follower = a.Spawn(x) }

// SpawnCheckpointer spawns the receiver of TellCheckpointer.
func (a *System) SpawnCheckpointer(x actor.Actor) { a.checkpointer = a.Spawn(x) }

// SpawnVnodes spawns an actor for each vnode, as children of a supervisor that restarts them.
func (a *System) SpawnVnodes(producerOf func(vnode.ID) actor.Producer) {
	a.vnodes = make([]*actor.PID, a.process.Capacity())
	for v := range a.vnodes {
		s := &actorSlot{vnode: vnode.ID(v), timeout: a.timeout, runners: a.runners, producerOf: producerOf}
		s.vacate(false)
		a.slots = append(a.slots, s)
	}
	ready := make(chan struct{})
	a.supervisor = a.actors.Root.Spawn(actor.PropsFromFunc(func(ctx actor.Context) {
		if _, ok := ctx.Message().(*actor.Started); !ok {
			return
		}
		for v, s := range a.slots {
			a.vnodes[v] = ctx.Spawn(actor.PropsFromProducer(s.occupy, actor.WithDispatcher(s)))
		}
		close(ready)
	}, actor.WithSupervisor(restart{})))
	<-ready
}

// Watch returns the watch for the actor of a vnode that is being made.
func (a *System) Watch(v vnode.ID) *stall.Watch { return a.slots[v].watch }

// Send sends a message to an actor of any instance.
func (a *System) Send(to *actor.PID, message any) { a.actors.Root.Send(to, message) }

// Vnode returns the local actor of a vnode.
func (a *System) Vnode(v vnode.ID) *actor.PID { return a.vnodes[v] }

// TellVnode sends a message to the local actor of a vnode.
func (a *System) TellVnode(v vnode.ID, message any) { a.Send(a.vnodes[v], message) }

// TellVnodes sends a view to the local actors of all vnodes.
func (a *System) TellVnodes(view *vnode.View) {
	for _, pid := range a.vnodes {
		a.Send(pid, view)
	}
}

// TellFollower sends a message to the follower.
func (a *System) TellFollower(message any) { a.Send(a.follower, message) }

// TellCheckpointer sends a message to the checkpointer; a client has none, and drops it.
func (a *System) TellCheckpointer(message any) {
	if a.checkpointer != nil {
		a.Send(a.checkpointer, message)
	}
}

// Dismiss stops actors and does not wait for them, so that one of them may call it.
func (a *System) Dismiss(pids []*actor.PID) {
	for _, pid := range pids {
		a.actors.Root.Stop(pid)
	}
}

// StopActors stops the vnodes first, then the actors that they send to, with those that run while this instance leads.
func (a *System) StopActors(leaders []*actor.PID) {
	a.stopAll(slices.Concat([]*actor.PID{a.supervisor, a.checkpointer}, leaders, []*actor.PID{a.follower}))
}

// StopRunners waits for the turns of vnodes that have not returned. It follows StopActors.
func (a *System) StopRunners() {
	a.runners.end()
	close(a.stopped)
}

// Shutdown ends the actor system, after the actors of a term that has begun since StopActors.
func (a *System) Shutdown(leaders []*actor.PID) {
	a.stopAll(leaders)
	a.actors.Shutdown()
}

// future is an actor.Future: a struct in some versions of protoactor, and an interface in others.
type future interface{ Result() (any, error) }

// AwaitVnodes returns once all vnodes have handled the messages that were sent to them, or ctx ends.
func (a *System) AwaitVnodes(ctx context.Context) {
	var all []future
	for _, pid := range a.vnodes {
		all = append(all, a.actors.Root.RequestFuture(pid, &actor.Touch{}, ReplyTime))
	}
	for _, f := range all {
		if ctx.Err() == nil {
			_, _ = f.Result()
		}
	}
}

func (a *System) stopAll(pids []*actor.PID) {
	for _, pid := range pids {
		if pid == nil {
			continue
		}
		if err := a.actors.Root.StopFuture(pid).Wait(); err != nil {
			a.process.Log().Warn("an actor did not stop", zap.String("actor", pid.Id), zap.Error(err))
		}
	}
}

// quiet returns the actor system's logger. Messages below warnings concern only its internals, and are dropped.
func quiet(log *zap.Logger) *slog.Logger {
	core, err := zapcore.NewIncreaseLevelCore(log.Core(), zapcore.WarnLevel)
	if err != nil {
		core = log.Core() // log already drops messages below warnings
	}
	return slog.New(zapslog.NewHandler(core, zapslog.WithName("protoactor")))
}

// restart is the supervision of vnodes: each failure begins a new activation from the last sealed slice (I11). Restarts have
// no bound, since an event that keeps panicking is given up after some tries, and failed attempts are repeated with growing
// delays.
type restart struct{}

var _ actor.SupervisorStrategy = restart{}

// HandleFailure restarts the child.
func (restart) HandleFailure(_ *actor.ActorSystem, s actor.Supervisor, child *actor.PID, _ *actor.RestartStatistics, _, _ any) {
	s.RestartChildren(child)
}

// guardian ends the instance when one of its own actors panics: a bug that may have damaged any state in memory. Sealed state
// is safe, and other events are replayed.
type guardian struct{ stop func(error) }

var _ actor.SupervisorStrategy = (*guardian)(nil)

// HandleFailure stops the child and the instance.
func (g *guardian) HandleFailure(_ *actor.ActorSystem, s actor.Supervisor, child *actor.PID, _ *actor.RestartStatistics, reason, message any) {
	s.StopChildren(child)
	g.stop(fmt.Errorf("internal: %s panicked at a %T: %v", child.Id, message, reason))
}
