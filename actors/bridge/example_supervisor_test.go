package bridge_test

import (
	"context"
	"fmt"
	"log"
	"sync/atomic"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/router"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

// A service is down, so the parsers panic on 100 lines in a row. Protoactor's default supervisor would
// stop each of them for good. Here they are always restarted, and the inlet demands the lines again.
func ExampleInlet_supervisor() {
	ctx, system := context.Background(), newSystem()
	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, string, int]{
		Name:   "lines",
		KeyOf:  func(word string) string { return word },
		Update: func(_ *sheaf.Turn, count *int, _ string) error { *count++; return nil },
	})
	if err != nil {
		log.Fatal(err)
	}
	defer in.Close(ctx)
	props, err := bridge.Inlet(ctx, in, "lines", bridge.Config{})
	if err != nil {
		log.Panic(err)
	}
	stage := system.Root.Spawn(props)

	var lookups atomic.Int64
	parse := func(c actor.Context) {
		if n, is := c.Message().(uint64); is {
			if lookups.Add(1) <= 100 {
				panic("the service is down")
			}
			bridge.Put(c, stage, n, "line")
		}
	}

	parser := actor.PropsFromFunc(parse, actor.WithGuardian(actor.NewRestartingStrategy()))
	var workers []*actor.PID
	for range 4 {
		workers = append(workers, system.Root.Spawn(parser))
	}
	parsers := system.Root.Spawn(router.NewRoundRobinGroup(workers...))

	durable, finish := context.WithCancel(ctx)
	producer := system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		switch m := c.Message().(type) {
		case *actor.Started:
			bridge.Supply(c, stage)
		case bridge.Demand:
			for n := range m.UpToEnd(200) {
				c.Send(parsers, n)
			}
			if m.Ended {
				finish()
			}
		}
	}))

	<-durable.Done()
	count, _, err := in.Get(ctx, "line")
	fmt.Println(count, err)
	_ = system.Root.StopFuture(producer).Wait()
	_ = system.Root.StopFuture(stage).Wait()
	// Output: 200 <nil>
}
