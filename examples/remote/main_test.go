package main

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/grpc"

	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// firewall drops all that its connections send, without a word, once it has forgotten them.
type firewall struct{ resets atomic.Int64 }

func (f *firewall) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	return filtered{conn, f, f.resets.Load()}, err
}

type filtered struct {
	net.Conn
	by     *firewall
	resets int64
}

func (c filtered) Write(b []byte) (int, error) {
	if c.resets != c.by.resets.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// TestSilentConnectionsAreReplaced cuts the connections of both directions, between nodes with the
// settings of the manual.
func TestSilentConnectionsAreReplaced(t *testing.T) {
	slowtest.Mark(t, "it waits for the pings of real connections")
	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	var wall firewall
	through := grpc.WithContextDialer(wall.dial)
	here, there := node("127.0.0.1:0", through), node("127.0.0.1:0", through)
	archivist := here.Root.Spawn(actor.PropsFromProducer(func() actor.Actor { return &archive{keep: func(receipt) {}} }))
	if _, err := here.Root.SpawnNamed(bridge.Relay[receipt](archivist), "receipts"); err != nil {
		t.Fatal(err)
	}
	in := openBank(ctx, there, t.TempDir(), here.Address())
	defer in.Close(ctx)
	bank := bridge.NewClient[entity.Event](here, actor.NewPID(there.Address(), "bank"))
	for n, id := range []string{"before", "after"} {
		if balance, err := pay(ctx, bank, id, 1); err != nil || balance != n+1 {
			t.Fatalf("the payment %s the cut: got %d, %v, want %d", id, balance, err, n+1)
		}
		if n == 0 {
			wall.resets.Add(1)
		}
	}
}
