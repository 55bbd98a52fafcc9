//go:build slow && unix

package natsjs_test

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/sheaf-go/sheaf/connect/natsjs"
	"github.com/sheaf-go/sheaf/internal/testkit/connecttest"
)

// newProcesses returns a bed with three replicas in three processes, by their names. Its client is connected to the stream's leader.
func newProcesses(t *testing.T) (*bed, map[string]process) {
	if os.Getenv(programVariable) == "" {
		t.Skip("needs " + programVariable)
	}
	t.Parallel()
	b, all := &bed{App: connecttest.NewApp(t)}, map[string]process{}
	_, routes := freeRoutes(t)
	for i, route := range routes {
		name := fmt.Sprint("n", i)
		all[name] = b.run(t.TempDir(), "-n", name, "--cluster_name", "test", "--cluster", route, "--routes", strings.Join(routes, ","))
	}
	b.address.Store(new(all["n0"].address))
	b.connect()
	b.create(3)
	b.address.Store(new(all[b.stream.CachedInfo().Cluster.Leader].address))
	conn, err := nats.Connect(*b.address.Load(), nats.MaxReconnects(-1))
	b.Must(err)
	t.Cleanup(conn.Close)
	b.js, err = jetstream.New(conn)
	b.Must(err)
	return b, all
}

func TestProcessesFenceAStrangerAndAnOldWriter(t *testing.T) {
	b, _ := newProcesses(t)
	b.meetStranger()
	old, next := b.Resumed(b.sink(), 23), b.Resumed(b.sink(), 23)
	b.Must(next.Emit(b.Context(), connecttest.Messages(23, 31)))
	if err := old.Emit(b.Context(), connecttest.Messages(23, 31, 32)); !errors.Is(err, natsjs.ErrFenced) {
		t.Errorf("the old writer got %v, want ErrFenced", err)
	}
	b.AwaitList(b.read, 11, 21, 22, 23, 31)
}

// The server that freezes leads the stream and has the client's connection. The client alone would wait for four minutes or more.
func TestProcessesContinueWithoutAFrozenOne(t *testing.T) {
	b, all := newProcesses(t)
	reader := connecttest.NewApp(t)
	reader.Start(b.source(natsjs.Config{}), nil)
	b.Start(nil, b.sink())
	b.Send(1, 2)
	reader.AwaitList(reader.Sealed, 1, 2)

	frozen, began := all[b.js.Conn().ConnectedServerName()], time.Now()
	b.Must(frozen.Suspend())
	t.Cleanup(frozen.Kill)
	b.Send(3, 4)
	_ = b.AwaitProblem("check that the servers run")
	_ = reader.AwaitProblem("check that the servers run")
	reader.AwaitList(reader.Sealed, 1, 2, 3, 4)
	if t.Log("the messages took", time.Since(began)); time.Since(began) > time.Minute {
		t.Error("that is too long")
	}
}
