// Package campaign tests examples in processes that are killed.
package campaign

import (
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	_ "github.com/sheaf-go/sheaf/remote/gossip" // for the elastic cluster
)

// Main runs the tests, or a program in a process that they have started.
func Main(m *testing.M, program func(c sheaf.Config, args []string) error) {
	if len(os.Args) < 3 || os.Args[1] != "member" {
		os.Exit(m.Run())
	}
	state, err := backend.Load(os.Args[2])
	if err == nil {
		err = program(sheaf.Config{State: state}, os.Args[3:])
	}
	if err != nil {
		log.Fatal("the program has ended: ", err)
	}
	log.Print("the program has ended")
}

// process runs the program of [Main].
type process struct {
	*os.Process
	wait func() error
}

func (p process) kill() {
	_ = p.Kill() // it may have ended
	_ = p.wait()
}

func start(t *testing.T, config backend.Config, args []string) process {
	file := filepath.Join(t.TempDir(), "config.toml")
	cmd := exec.CommandContext(t.Context(), os.Args[0], append([]string{"member", file}, args...)...)
	cmd.Stderr = os.Stderr
	text, err := config.Encode()
	if err := errors.Join(err, os.WriteFile(file, text, 0o600), cmd.Start()); err != nil {
		t.Fatal(err)
	}
	p := process{cmd.Process, sync.OnceValue(cmd.Wait)}
	t.Cleanup(p.kill)
	return p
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

// members returns the configurations of an elastic cluster of three.
func members(t *testing.T) (all []backend.Config) {
	dir, gossip := t.TempDir(), []string{Address(FreePort(t, 1)), Address(FreePort(t, 2)), Address(FreePort(t, 3))}
	for i := range gossip {
		c := backend.ObjectStore("file://"+dir, fmt.Sprint("n", i))
		c.Discovery, c.SeedPeers = backend.DiscoveryDynamic, gossip
		c.Cluster.Listen, c.Cluster.Gossip.Listen = Address(0), gossip[i]
		all = append(all, c)
	}
	return all
}

// Elastic is an elastic cluster of three processes.
type Elastic struct {
	configs []backend.Config
	args    []string
	running []process
}

// StartElastic starts the processes, with arguments for the program of [Main].
func StartElastic(t *testing.T, args ...string) *Elastic {
	e := &Elastic{configs: members(t), args: args}
	e.Start(t)
	return e
}

// Start starts all members, of which none may run.
func (e *Elastic) Start(t *testing.T) {
	e.running = nil
	for _, config := range e.configs {
		e.running = append(e.running, start(t, config, e.args))
	}
}

// Config returns that of a member, for backups and views of its store.
func (e *Elastic) Config() backend.Config { return e.configs[0] }

// URL returns that of the store.
func (e *Elastic) URL() string { return e.configs[0].URL }

// Kill kills a member and starts it again. Every other time, it is the coordinator of a record.
func (e *Elastic) Kill(t *testing.T, rec *backend.Record) {
	i := slices.IndexFunc(e.configs, func(c backend.Config) bool { return c.InstanceID == rec.Coordinator.Instance })
	if rand.IntN(2) == 0 {
		i = (i + 1 + rand.IntN(2)) % len(e.configs)
	}
	e.running[i].kill()
	e.running[i] = start(t, e.configs[i], e.args)
}

// Restart sends SIGTERM to member 0, 1 or 2, which must end without an error, and starts it again.
func (e *Elastic) Restart(t *testing.T, i int) {
	err := e.running[i].Signal(syscall.SIGTERM)
	if err == nil {
		err = e.running[i].wait()
	}
	if err != nil {
		t.Fatalf("stopping member %d: %v", i, err)
	}
	e.running[i] = start(t, e.configs[i], e.args)
}

// Lose kills all members, and empties their store.
func (e *Elastic) Lose(t *testing.T) {
	for _, p := range e.running {
		p.kill()
	}
	dir := strings.TrimPrefix(e.URL(), "file://")
	err := os.RemoveAll(dir)
	if err == nil {
		err = os.Mkdir(dir, 0o700)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Store is the store of a cluster, as a test reads it.
type Store struct {
	Objects backend.Objects
	Ledger  *backend.Ledger
}

// patience is how long a cluster may take for a step.
const patience = 4 * time.Minute

// Store waits until the cluster has begun its store.
func (e *Elastic) Store(t *testing.T) *Store {
	opened, err := e.configs[0].OpenReader(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = opened.Close() })
	s := &Store{Objects: opened.Objects()}
	for end := time.Now().Add(patience); ; <-time.After(20 * time.Millisecond) {
		if s.Ledger, _, err = backend.OpenReader(t.Context(), s.Objects); err == nil {
			return s
		} else if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}

// Await returns the newest record, once a condition holds for it.
func (s *Store) Await(t *testing.T, holds func(*backend.Record) bool) *backend.Record {
	t.Helper()
	for end := time.Now().Add(patience); ; <-time.After(20 * time.Millisecond) {
		rec, err := s.Ledger.Newest(t.Context(), nil)
		switch {
		case err != nil:
			t.Fatal(err)
		case holds(rec):
			return rec
		case time.Now().After(end):
			t.Fatalf("after %v, the store is at epoch %d with the cuts %v and the members %v", patience, rec.Epoch, rec.Cuts, rec.Assignment.Members)
		}
	}
}
