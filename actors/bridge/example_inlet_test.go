package bridge_test

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

func ExampleInlet() {
	must := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}
	ctx, system := context.Background(), newSystem()

	in, err := sheaf.Open(ctx, sheaf.Config{}, sheaf.App[string, string, int]{
		Name:   "words",
		KeyOf:  func(word string) string { return word },
		Update: func(_ *sheaf.Turn, count *int, _ string) error { *count++; return nil },
	})
	must(err)
	props, err := bridge.Inlet(ctx, in, "lines", bridge.Config{})
	must(err)
	stage := system.Root.Spawn(props)

	// The parser turns each line into its events. It could be a pool, on other nodes.
	type line struct {
		N    uint64
		Text string
	}
	parser := system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		if m, is := c.Message().(line); is {
			bridge.Put(c, stage, m.N, strings.Fields(m.Text)...)
		}
	}))

	// The producer sends the lines that the inlet demands.
	file := []string{"to be or not", "", "to be"}
	durable, finish := context.WithCancel(ctx)
	producer := system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		switch m := c.Message().(type) {
		case *actor.Started:
			bridge.Supply(c, stage)
		case bridge.Demand:
			for n := range m.UpToEnd(uint64(len(file))) {
				c.Send(parser, line{n, file[n-1]})
			}
			if m.Ended {
				finish()
			}
		}
	}))

	<-durable.Done()
	count, _, err := in.Get(ctx, "be")
	must(err)
	fmt.Println("be:", count)
	must(system.Root.StopFuture(producer).Wait())
	must(system.Root.StopFuture(stage).Wait())
	must(in.Close(ctx))
	// Output: be: 2
}
