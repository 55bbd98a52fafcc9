// Command webhooks delivers events to 1,000 customers, of which a tenth are dead, slow or answer
// 429. The entities are in service.go, and their calls in sender.go. This file tries them out on
// a mock of the customers' hosts.
//
//	go run ./webhooks
package main

import (
	"context"
	"fmt"
	"log"
	"net/http/httptest"
	"os"
	"path/filepath"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/view"
)

func main() {
	// Start the hosts, the log and the service.
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()
	dir, err := os.MkdirTemp("", "sheaf-webhooks")
	must(err)
	defer func() { must(os.RemoveAll(dir)) }()
	mock := newHosts()
	server := httptest.NewServer(mock)
	defer server.Close()
	commands := createLog(filepath.Join(dir, "commands.jsonl"))
	defer commands.Close()
	state := backend.Disk(filepath.Join(dir, "state"))
	in, err := start(ctx, state, commands.Name(), newTransport())
	must(err)
	all, err := view.Of(ctx, in, nil)
	must(err)

	// Every customer gets two events. Only those of the 34 dead hosts stay pending.
	commands.subscribeAll(server.URL)
	for n := range 2 * customers {
		commands.publish(n % customers)
	}
	report(ctx, all, "two events each", func(t totals) bool { return t.delivered == 2*(1000-34) })
	for _, t := range []temper{sound, slow, busy, dead} {
		fmt.Printf("  %s hosts took %d\n", t, taken(mock.seen(t)))
	}

	// A customer removes its dead endpoint, which cancels two calls.
	commands.write(entity.Telling("0", unsubscribe{"hook-0"}))
	report(ctx, all, "a dead one is removed", func(t totals) bool { return t.endpoints == 999 })

	// An endpoint that gets a 410 removes itself, and refuses the next event.
	commands.write(entity.Telling("1000", subscribe{"hook-1000", server.URL + "/retired"}))
	report(ctx, all, "a new one subscribes", func(t totals) bool { return t.endpoints == 1000 })
	commands.publish(1000)
	report(ctx, all, "it answers 410", func(t totals) bool { return t.endpoints == 999 })
	commands.publish(1000)
	report(ctx, all, "it has another event", func(t totals) bool { return t.refused == 1 })

	// The dead hosts return, and get what they have missed.
	close(mock.revived)
	report(ctx, all, "the dead hosts return", func(t totals) bool { return t.pending == 0 })
	must(in.Close(ctx))
}

// report prints the totals, once a step has had its effect.
func report(ctx context.Context, all *entity.View[kinds], step string, done func(totals) bool) {
	t, err := await(ctx, all, done)
	must(err)
	fmt.Printf("%s: %s\n", step, t)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
