package lead

import (
	"context"
	"fmt"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/yieldhint"
)

// lookForYieldHint reads the yield hint beside the coordinator's work, if the rules want that.
func (c *coordinator) lookForYieldHint(ctx actor.Context) {
	delay, begins := protocol.BeginLook(c.rules)
	if !begins {
		return
	}
	root, self := ctx.ActorSystem().Root, ctx.Self()
	c.process.Background(func(bg context.Context) {
		if backoff.Pause(bg, delay) == nil {
			root.Send(self, c.in.readYieldHint(bg))
		}
	})
}

// readYieldHint returns the yield hint in the store; zero if there is none, or if it cannot be read.
func (g leaderHost) readYieldHint(ctx context.Context) yieldhint.Hint {
	ctx, cancel := context.WithTimeout(ctx, yieldhint.RequestTime)
	defer cancel()
	object, err := g.objects.Get(ctx, yieldhint.Key, backend.Range{})
	if err != nil {
		return yieldhint.Hint{}
	}
	return yieldhint.Decode(object)
}

// newcomer is what a process keeps between its tries to take a store over. These never overlap.
type newcomer struct {
	preload func() error     // see [Config]
	tried   time.Time        // start of the last try; zero before the first
	asker   *yieldhint.Asker // nil until a try has lost
}

const takeOver = "take the store over"

// approach comes before each try of a starting process that is the only one to coordinate. Another
// process may still serve the store, and is not disturbed if this returns an error.
func (l *Leading) approach(ctx context.Context, rec *backend.Record) error {
	n := &l.newcomer
	defer func() { n.tried = time.Now() }()
	if err := rec.CheckTypes(l.program, true); err != nil {
		return err
	}
	if n.tried.IsZero() {
		return n.preload()
	}

	l.process.Problems().Failed(api.ProblemMember, takeOver, fmt.Errorf(
		"instance %s, incarnation %s, keeps writing records and has not given way yet: "+
			"if it runs v0.4.0 or older, stop it first; do so too if the store is very slow",
		rec.Coordinator.Instance, rec.Coordinator.Incarnation))
	if n.asker == nil {
		n.asker = &yieldhint.Asker{Store: l.objects}
		l.process.Background(l.withdrawYieldHint)
	}
	n.asker.Lost(ctx, rec.Term, time.Since(n.tried))
	return nil
}

// withdrawYieldHint ends the other process's pause once this one has its term, or has given up.
func (l *Leading) withdrawYieldHint(ctx context.Context) {
	if l.process.Await(ctx, func() bool { return l.newest.Load().Ours }) == nil {
		l.process.Problems().Fine(takeOver)
	}
	l.newcomer.asker.Withdraw(ctx)
}
