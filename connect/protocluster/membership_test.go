package protocluster_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/cluster"
	actorremote "github.com/asynkron/protoactor-go/remote"

	"github.com/sheaf-go/sheaf/connect/protocluster"
	"github.com/sheaf-go/sheaf/remote"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// awaitServing waits for the first byte of a gRPC server. Each start of protoactor's remoting replaces gRPC's global logger without a lock,
// so the server before it must have logged its own start by then.
func awaitServing(t *testing.T, address string) {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	must(t, err)
	t.Cleanup(func() { conn.Close() }) // not sooner, since the server logs that too
	_, err = conn.Read(make([]byte, 1))
	must(t, err)
}

// The test is the provider of three actor systems with real connections. The program examples/protocluster runs whole clusters of both kinds.
func TestListFollowsTheCluster(t *testing.T) {
	var systems []*cluster.Cluster
	var members cluster.Members
	for range 3 {
		system := actor.NewActorSystem(actor.WithLoggerFactory(func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }))
		c := cluster.New(system, cluster.Configure("test", nil, nil, actorremote.Configure("127.0.0.1", 0)))
		if err := protocluster.New(c, "app").Join(t.Context(), remote.Member{}, nil); !errors.Is(err, protocluster.ErrNotStarted) {
			t.Fatalf("before the start: got %v", err)
		}
		c.Remote = actorremote.NewRemote(system, c.Config.RemoteConfig)
		c.Remote.Start()
		t.Cleanup(func() { c.Remote.Shutdown(false) })
		awaitServing(t, system.Address())
		host, port, err := system.GetHostPort()
		must(t, err)
		systems, members = append(systems, c), append(members, &cluster.Member{Id: system.ID, Host: host, Port: int32(port)})
	}
	var seen [3]atomic.Value
	join := func(i int, id string) *protocluster.Membership {
		m := protocluster.New(systems[i], "app")
		t.Cleanup(func() { m.Close() })
		must(t, m.Join(t.Context(), remote.Member{Instance: id}, func(all []remote.Member) {
			text := ""
			for _, m := range all {
				text += m.Instance + m.Zone
			}
			seen[i].Store(text)
		}))
		return m
	}
	await := func(i int, want string) {
		t.Helper()
		for end := time.Now().Add(2 * time.Minute); fmt.Sprint(seen[i].Load()) != want; <-time.After(10 * time.Millisecond) {
			if time.Now().After(end) {
				t.Fatalf("member %d lists %v, want %s", i, seen[i].Load(), want)
			}
		}
	}
	if a := join(0, "a"); len(a.Failing()) != 1 {
		t.Error("an empty list is no problem")
	}
	for _, c := range systems {
		c.MemberList.UpdateClusterTopology(members)
	}
	c := join(1, "c")
	await(0, "ac")
	join(2, "b")
	await(2, "abc")
	must(t, c.Update(remote.Member{Instance: "c", Zone: "-west"}))
	await(0, "abc-west")
	systems[0].MemberList.UpdateClusterTopology(members[:2])
	await(0, "ac-west")
	must(t, c.Leave(t.Context()))
	await(0, "a")
	join(1, "d")
	await(0, "ad")
	if err := protocluster.New(systems[1], "app").Join(t.Context(), remote.Member{}, nil); !errors.Is(err, actor.ErrNameExists) {
		t.Errorf("a second instance with the name: got %v", err)
	}
}
