package main

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"runtime/metrics"
	"strconv"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/remote"
	"github.com/asynkron/protoactor-go/router"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/proctest"
)

// The stages of the pipeline under test. Each is a process, with an actor named "stage" on a port of its own.
const (
	producerStage = iota
	parserStage
	sheafStage
	writerStage
	stages
)

// chain is the state of a key. It changes with any event that is lost, doubled or out of order.
type chain struct{ Count, Hash uint64 }

func keyOf(event uint64) uint64 { return event % 1009 }

// add returns a line for every 16th event of the key.
func (c *chain) add(event uint64) (line string, due bool) {
	c.Count++
	c.Hash = c.Hash*1_000_003 + event
	if c.Count%16 != 0 {
		return "", false
	}
	return fmt.Sprint(keyOf(event), c.Count, c.Hash), true
}

// eventsOf returns up to three events, each for another key.
func eventsOf(n uint64) []uint64 { return []uint64{3 * n, 3*n + 1, 3*n + 2}[:n%4] }

func chains(to sheaf.Sink[string]) sheaf.App[uint64, uint64, chain] {
	out := sheaf.NewOutput[string]("lines")
	return sheaf.App[uint64, uint64, chain]{
		Name: "chains", KeyOf: keyOf, Outputs: []sheaf.Outlet{out.To(to)},
		Update: func(t *sheaf.Turn, c *chain, event uint64) error {
			if line, due := c.add(event); due {
				out.Emit(t, line)
			}
			return nil
		},
	}
}

// setup is what all stages of a run know.
type setup struct {
	dir      string
	port     int // of the first stage
	messages uint64
}

func (s setup) pid(stage int) *actor.PID {
	return actor.NewPID(proctest.Address(s.port+stage), "stage")
}
func (s setup) file() string { return filepath.Join(s.dir, "lines.txt") }

func (s setup) config() sheaf.Config {
	return sheaf.Config{State: backend.Local(filepath.Join(s.dir, "state")), Epoch: 50 * time.Millisecond}
}

func TestMain(m *testing.M) {
	if len(os.Args) != 6 || os.Args[1] != "stage" {
		os.Exit(m.Run())
	}
	number := func(i int) int {
		n, err := strconv.Atoi(os.Args[i])
		must(err)
		return n
	}
	setup{dir: os.Args[2], port: number(3), messages: uint64(number(4))}.run(number(5))
}

// run runs a stage, and reports its live heap, until the process is killed.
func (s setup) run(stage int) {
	silent := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	system := actor.NewActorSystem(actor.WithLoggerFactory(silent))
	config := remote.Configure("127.0.0.1", s.port+stage)
	config.MaxRetryCount = 1
	// These queues grow as needed. By default they begin with 30 MB, which would hide what the stages use.
	config.EndpointWriterQueueSize, config.EndpointManagerQueueSize = 1024, 1024
	remote.NewRemote(system, config).Start()
	_, err := system.Root.SpawnNamed(s.props(system, stage), "stage")
	must(err)
	heap := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	for range time.Tick(100 * time.Millisecond) {
		metrics.Read(heap)
		fmt.Fprintln(os.Stderr, "heap", heap[0].Value.Uint64())
	}
}

func (s setup) props(system *actor.ActorSystem, stage int) *actor.Props {
	switch stage {
	case producerStage:
		return actor.PropsFromFunc(s.produce)
	case parserStage:
		return router.NewRoundRobinPool(4, actor.WithFunc(s.parse))
	case sheafStage:
		ctx := context.Background()
		in, err := sheaf.Open(ctx, s.config(), chains(bridge.RemoteResumer[string](system, s.pid(writerStage))))
		must(err)
		props, err := bridge.Inlet(ctx, in, "numbers", bridge.Config{})
		must(err)
		return props
	}
	last := actor.PropsFromProducer(func() actor.Actor { return &writer{name: s.file()} })
	return bridge.Relay[string](system.Root.Spawn(last))
}

func (s setup) produce(c actor.Context) {
	switch m := c.Message().(type) {
	case *actor.Started:
		bridge.SupplyWithFingerprints(c, s.pid(sheafStage), func(n uint64) []byte { return fmt.Append(nil, n) })
	case bridge.Demand:
		fmt.Fprintln(os.Stderr, "sealed", m.Sealed)
		parsers := s.pid(parserStage)
		for n := range m.UpTo(s.messages) {
			c.Send(parsers, wrapperspb.UInt64(n))
		}
	}
}

// parse gives the events of a message in another order each time. It panics about ten times in a run,
// and stalls as often.
func (s setup) parse(c actor.Context) {
	m, is := c.Message().(*wrapperspb.UInt64Value)
	if !is {
		return
	}
	switch rand.Uint64N(s.messages / 10) {
	case 0:
		panic("a parser fails")
	case 1:
		<-time.After(300 * time.Millisecond)
	}
	events := eventsOf(m.Value)
	rand.Shuffle(len(events), func(i, j int) { events[i], events[j] = events[j], events[i] })
	bridge.Put(c, s.pid(sheafStage), m.Value, events...)
}
