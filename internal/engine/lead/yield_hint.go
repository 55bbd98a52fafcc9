package lead

import (
	"context"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/record/yieldhint"
)

// lookForYieldHint reads the yield hint beside the coordinator's work, if the rules want that.
func (c *coordinator) lookForYieldHint(ctx actor.Context) {
	delay, begins := c.rules.BeginLook()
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
