// Package campaign tests the examples that join orders with payments. It kills their processes every 5 s and restarts their broker, and in
// the end the input falls silent. The output must be that of a plain loop: each message once, no false time-out, and none missing.
package campaign

import (
	"errors"
	"fmt"
	"log"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	_ "github.com/sheaf-go/sheaf/remote/gossip" // for the elastic cluster
)

// Sale is an order with its item, a payment with its cents, or both.
type Sale struct {
	ID, Item string
	Cents    int
	At       time.Time
}

// World is the servers around a join.
type World struct {
	Args        []string // for the join's process
	Patience    time.Duration
	Start, Stop func() // the broker, which runs at first
	// Produce writes orders and payments by the name of their log, and takes half a second. Without commit, they must not count.
	Produce func(parts map[string][]Sale, commit bool) error
	Read    func(log string) []Sale // "orders", "payments" or "sales"
}

// Main runs the tests, or the join in a process that they have started.
func Main(m *testing.M, join func(c sheaf.Config, args []string) error) {
	if len(os.Args) < 3 || os.Args[1] != "join" {
		os.Exit(m.Run())
	}
	state, err := backend.Load(os.Args[2])
	if err == nil {
		err = join(sheaf.Config{State: state}, os.Args[3:])
	}
	log.Fatal("the join has ended: ", err)
}

// Run kills one process, and the members of an elastic cluster of three. Each has its own world, whose broker listens on a port.
func Run(t *testing.T, duration time.Duration, world func(t *testing.T, port int) World) {
	if duration == 0 {
		t.Skip("needs -campaign")
	}
	t.Run("one process", func(t *testing.T) {
		t.Parallel()
		world(t, FreePort(t, 0)).run(t, duration, backend.Local(filepath.Join(t.TempDir(), "state")))
	})
	t.Run("three members", func(t *testing.T) {
		t.Parallel()
		dir, gossip := t.TempDir(), []string{Address(FreePort(t, 1)), Address(FreePort(t, 2)), Address(FreePort(t, 3))}
		var all []backend.Config
		for i := range gossip {
			c := backend.ObjectStore("file://"+dir, fmt.Sprint("n", i))
			c.Discovery, c.SeedPeers = backend.DiscoveryDynamic, gossip
			c.Cluster.Listen, c.Cluster.Gossip.Listen = Address(0), gossip[i]
			all = append(all, c)
		}
		world(t, FreePort(t, 4)).run(t, duration, all...)
	})
}

// Address returns that of a port on this machine.
func Address(port int) string { return fmt.Sprint("127.0.0.1:", port) }

// FreePort returns a port of one of several ranges below those of outgoing connections, so it is still free after a restart.
func FreePort(t *testing.T, of int) int {
	for {
		port := 12_000 + of*1000 + rand.IntN(1000)
		if l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", Address(port)); err == nil && l.Close() == nil {
			return port
		}
	}
}

func (w World) run(t *testing.T, duration time.Duration, configs ...backend.Config) {
	var kill []func()
	for _, config := range configs {
		kill = append(kill, w.start(t, config))
	}
	var producing sync.WaitGroup
	defer producing.Wait()
	end, kills := time.Now().Add(duration), 0
	producing.Go(func() { w.produce(t, end.Add(-5*time.Second)) })
	for tick := time.Tick(5 * time.Second); time.Now().Before(end); kills++ {
		if kills%12 == 4 {
			<-time.After(rand.N(2 * time.Second))
			w.Stop()
			<-time.After(w.Patience + 2*time.Second)
			w.Start()
		}
		<-tick
		i := rand.IntN(len(configs))
		kill[i]()
		kill[i] = w.start(t, configs[i])
	}
	early := len(w.Read("sales"))
	producing.Wait()
	want, timeOuts := w.plainLoop()
	for limit := time.Now().Add(2 * time.Minute); len(w.Read("sales")) < len(want) && time.Now().Before(limit); {
		<-time.After(time.Second)
	}
	<-time.After(2 * w.Patience) // for messages that must not come
	w.check(t, want)
	if early == 0 || timeOuts == 0 || timeOuts == len(want) {
		t.Error("want messages between the kills, with joins and time-outs")
	}
	t.Logf("%d kills: %d messages, %d of them time-outs; %d were there after the last kill", kills, len(want), timeOuts, early)
}

func (w World) start(t *testing.T, config backend.Config) (kill func()) {
	file := filepath.Join(t.TempDir(), "config.toml")
	cmd := exec.CommandContext(t.Context(), os.Args[0], append([]string{"join", file}, w.Args...)...)
	cmd.Stderr = os.Stderr
	text, err := config.Encode()
	if err := errors.Join(err, os.WriteFile(file, text, 0o600), cmd.Start()); err != nil {
		t.Fatal(err)
	}
	kill = sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	t.Cleanup(kill)
	return kill
}

// produce writes ten orders in each round. Their payments come up to eight rounds later, so some are too late. Every fifth round does not
// count, which leaves parts of both kinds alone.
func (w World) produce(t *testing.T, end time.Time) {
	payments := map[int][]Sale{}
	for round := 0; time.Now().Before(end); round++ {
		var orders []Sale
		for i := range 10 {
			id, paid := fmt.Sprint(round, "-", i), round+rand.IntN(9)
			orders, payments[paid] = append(orders, Sale{ID: id, Item: "tea"}), append(payments[paid], Sale{ID: id, Cents: 1 + i})
		}
		if err := w.Produce(map[string][]Sale{"orders": orders, "payments": payments[round]}, round%5 != 3); err != nil {
			t.Logf("round %d: %v", round, err) // the plain loop finds out what counts
			<-time.After(time.Second)
		}
	}
}

func (w World) plainLoop() (want []Sale, timeOuts int) {
	byID := map[string][]Sale{}
	for _, s := range append(w.Read("orders"), w.Read("payments")...) {
		byID[s.ID] = append(byID[s.ID], s)
	}
	for id, parts := range byID {
		if len(parts) == 2 && parts[0].At.Sub(parts[1].At).Abs() < w.Patience {
			want = append(want, Sale{ID: id, Item: parts[0].Item, Cents: parts[1].Cents})
		} else {
			want, timeOuts = append(want, parts...), timeOuts+len(parts)
		}
	}
	return want, timeOuts
}

func (w World) check(t *testing.T, want []Sale) {
	surplus := map[string]int{}
	for sign, sales := range map[int][]Sale{1: w.Read("sales"), -1: want} {
		for _, s := range sales {
			surplus[fmt.Sprintf("%s,%s,%d", s.ID, s.Item, s.Cents)] += sign
		}
	}
	if maps.DeleteFunc(surplus, func(_ string, n int) bool { return n == 0 }); len(surplus) > 0 {
		t.Errorf("%d messages came too often (+) or not at all (-): %.2000s", len(surplus), fmt.Sprint(surplus))
	}
}
