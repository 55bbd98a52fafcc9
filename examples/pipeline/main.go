// Command pipeline is a pipeline of actors with Sheaf as its durable stage:
//
//	producer ─▶ pool of parsers ─▶ inlet ─▶ vnodes ─┬─▶ merger ─▶ reporter   what all cards have spent
//	                                                └───────────▶ writer     an alert for each 1,000 euros of a card
//
//	go run ./pipeline
//	go run ./pipeline -members 3
//
// Kill it at any moment, also with kill -9, and start it again: the file of alerts lacks none, and has
// none twice. To begin anew, remove the folder of that file.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/router"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

// line is a message from the producer to a parser.
type line struct {
	N    uint64
	Text string
}

// lines is the number of lines, and lineAt returns each of them. They stand for a file that can be read again.
const lines = 300_000

func lineAt(n uint64) line { return line{n, fmt.Sprint(n%1009, " pays ", n*n%97)} }

// producer sends the lines that the inlet demands: after a crash, those after the last sealed one.
func producer(inlet, parsers *actor.PID, finish func()) actor.ReceiveFunc {
	return func(c actor.Context) {
		switch m := c.Message().(type) {
		case *actor.Started:
			bridge.Supply(c, inlet)
		case bridge.Demand:
			for n := range m.UpTo(lines) {
				c.Send(parsers, lineAt(n))
			}
			if m.Sealed >= lines {
				finish()
			}
		}
	}
}

// payment is the event of the app.
type payment struct {
	Card  int
	Euros int
}

// parser turns lines into payments. A pool of parsers mixes them up, and the inlet restores their order.
func parser(inlet *actor.PID) actor.ReceiveFunc {
	return func(c actor.Context) {
		m, isLine := c.Message().(line)
		if !isLine {
			return
		}
		var p payment
		if _, err := fmt.Sscanf(m.Text, "%d pays %d", &p.Card, &p.Euros); err != nil {
			log.Printf("line %d: %v", m.N, err)
			bridge.Put[payment](c, inlet, m.N) // the inlet waits for every number
			return
		}
		bridge.Put(c, inlet, m.N, p)
	}
}

// spawnParsers starts four parsers behind a router. They are restarted however often they panic. The
// workers of a router's own pool would be stopped for good after ten panics in ten seconds.
func spawnParsers(system *actor.ActorSystem, inlet *actor.PID) *actor.PID {
	props := actor.PropsFromFunc(parser(inlet), actor.WithGuardian(actor.NewRestartingStrategy()))
	var workers []*actor.PID
	for range 4 {
		workers = append(workers, system.Root.Spawn(props))
	}
	return system.Root.Spawn(router.NewRoundRobinGroup(workers...))
}

// total is the result of the app. Each vnode adds up its own cards, and the merger merges those partials.
type total struct{ Cards, Euros int }

func (t *total) add(_ int, spent *int) { t.merge(total{1, *spent}) }

func (t *total) merge(partial total) {
	t.Cards += partial.Cards
	t.Euros += partial.Euros
}

// cards is what the vnodes run. The state of a card is what it has spent.
func cards(toWriter sheaf.Sink[string], toReporter sheaf.Sink[total]) sheaf.App[int, payment, int] {
	alerts := sheaf.NewOutput[string]("alerts")
	totals := sheaf.NewResult("totals", (*total).add, (*total).merge)
	return sheaf.App[int, payment, int]{
		Name:  "cards",
		KeyOf: func(p payment) int { return p.Card },
		Update: func(t *sheaf.Turn, spent *int, p payment) error {
			before := *spent
			*spent += p.Euros
			if *spent/1000 > before/1000 {
				alerts.Emit(t, fmt.Sprintf("card %d has spent %d", p.Card, *spent))
			}
			return nil
		},
		Outputs: []sheaf.Outlet{alerts.To(toWriter), totals.To(toReporter)},
	}
}

// reporter prints the result of each epoch.
func reporter(c actor.Context) {
	if m, is := c.Message().(sheaf.Messages[total]); is {
		t := m.All[len(m.All)-1].Value
		fmt.Printf("%d cards have spent %d euros\n", t.Cards, t.Euros)
		c.Respond(m.Last())
	}
}

func main() {
	members := flag.Uint("members", 1, "run the vnodes in a cluster of so many members")
	flag.Parse()
	ctx, dir := context.Background(), filepath.Join(os.TempDir(), "sheaf-pipeline")
	must(os.MkdirAll(dir, 0o700))
	file := filepath.Join(dir, "alerts.txt")

	// Start the stages from the last to the first.
	system := actor.NewActorSystem()
	alerts := system.Root.Spawn(actor.PropsFromProducer(func() actor.Actor { return &writer{name: file} }))
	totals := system.Root.Spawn(actor.PropsFromFunc(reporter))
	app := cards(bridge.Resumer[string](system, alerts), bridge.Sink[total](system, totals))

	// If the writer falls 20 epochs behind, no further epoch is sealed, and in the end the producer waits.
	cfg := sheaf.Config{Epoch: 50 * time.Millisecond, Backlog: 20}
	instances := openAll(ctx, cfg, app, storesOf(filepath.Join(dir, "state"), int(*members)))

	props, err := bridge.Inlet(ctx, instances[len(instances)-1], "lines", bridge.Config{}) // on any member
	must(err)
	inlet := system.Root.Spawn(props)
	parsers := spawnParsers(system, inlet)
	sealed, finish := context.WithCancel(ctx)
	source := system.Root.Spawn(actor.PropsFromFunc(producer(inlet, parsers, finish)))

	<-sealed.Done()
	must(system.Root.StopFuture(source).Wait())
	must(system.Root.StopFuture(inlet).Wait())
	closeAll(ctx, instances) // returns when all alerts are written
	fmt.Println("the alerts are in", file)
}

func must(err error) {
	if err != nil {
		log.Panic(err)
	}
}
