package main

import (
	"context"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/drill"
)

// runInlet passes the log through an inlet too, once no other member has that open. So the inlet
// moves between the members.
func runInlet(in *entity.Instance[kinds]) {
	for range time.Tick(time.Second) {
		if props, err := bridge.Inlet(context.Background(), in, "credits", bridge.Config{}); err == nil {
			supplyCredits(props)
		}
	}
}

// supplyCredits runs until the process ends.
func supplyCredits(props *actor.Props) {
	type logGrew struct{}
	root := actor.NewActorSystem().Root
	inlet := root.Spawn(props)
	var sent, demanded uint64
	send := func(c actor.Context, from, to uint64) {
		for n, last := from, min(to, uint64(lastEvent())); n <= last; n++ {
			bridge.Put(c, inlet, n, entity.Telling(drill.InletAccount, credit{int64(n)}))
			sent = max(sent, n)
		}
	}
	producer := root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
		switch m := c.Message().(type) {
		case *actor.Started:
			bridge.Supply(c, inlet)
		case bridge.Demand:
			sent, demanded = max(sent, m.Sealed), max(demanded, m.To)
			send(c, m.From, m.To)
		case logGrew:
			send(c, sent+1, demanded)
		}
	}))
	for range time.Tick(25 * time.Millisecond) {
		root.Send(producer, logGrew{})
	}
}
