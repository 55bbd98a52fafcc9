package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"go.uber.org/zap/zapcore"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/cmd/internal/cli"
)

const aboutNode = `Counts as one member of a cluster, as demo run does with the same flags. Unlike that, it ends when the cluster has
counted all rows, and prints the result.`

// pollTime is the time between two checks whether all is counted and emitted.
const pollTime = 250 * time.Millisecond

// errCounted ends a member whose cluster has sealed and emitted everything.
var errCounted = errors.New("all rows are counted")

func nodeCommand(args []string, s cli.Streams) error {
	var o options
	f := cli.NewFlags("demo node", aboutNode)
	o.register(f)
	f.DurationVar(&o.status, "report", 0, "the same as --status `time` --log info")
	err := o.parse(f, args, s)
	if err != nil {
		return err
	}
	if err := cli.WrongFlags(f, required("config", o.Config)); err != nil {
		return err
	}
	if cli.Given(f, "report") && o.status > 0 {
		o.log = min(o.log, zapcore.InfoLevel)
	}
	if o.State != "" { // members share a directory as an object store
		if o.State, err = cli.URL(o.State); err != nil {
			return err
		}
	}
	config, in, err := o.open()
	if err != nil {
		return err
	}
	if !isMember(config) {
		return o.count(context.Background(), config, in, s)
	}
	return o.countAsNode(context.Background(), config, in, s)
}

// countAsNode runs a member if rows are left, and prints the result unless a signal came first.
func (o options) countAsNode(ctx context.Context, config backend.Config, in *input, s cli.Streams) error {
	first, err := newestRecord(ctx, config)
	if err != nil {
		return err
	}
	if !o.isCounted(in, first) {
		if err := o.serve(ctx, config, in, s); !errors.Is(err, errCounted) {
			return err
		}
	}
	last, err := storedResult(ctx, config)
	if err != nil {
		return err
	}
	return o.show(s.Out, last, progressOf(first.Epoch, first.Cuts))
}

// serve runs a member, and ends it with errCounted when all is counted. It asks the store, since the other members may have
// ended by then.
func (o options) serve(ctx context.Context, config backend.Config, in *input, s cli.Streams) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	watching.Go(func() {
		for {
			select {
			case <-time.After(pollTime):
			case <-ctx.Done():
				return
			}
			if rec, err := newestRecord(ctx, config); err == nil && o.isCounted(in, rec) { // the member reports a store that fails
				end(errCounted)
			}
		}
	})
	err := o.count(ctx, config, in, s)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
