package merger_test

import (
	"fmt"
	"log/slog"
	"strings"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/merger"
	"github.com/sheaf-go/sheaf/vnode"
)

// Two members each own one vnode, and send its partial. The merger has a result once it has both.
// The example plays the parts that sheaf.Open otherwise runs around the merger.
func Example() {
	silent := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	system := actor.NewActorSystem(actor.WithLoggerFactory(silent))
	defer system.Shutdown()
	pid := system.Root.Spawn(actor.PropsFromProducer(func() actor.Actor { return &merger.Actor{} }))

	// The record of an epoch names the slice of each vnode. Only the partials of these slices count.
	attempt := vnode.Attempt{Term: 1, Number: 1, Version: 1}
	slice := vnode.SliceID{Attempt: attempt}
	epoch := &merger.Sealed{Epoch: 1, Attempt: attempt, Tips: []vnode.SliceID{slice, slice}}

	send := func(v vnode.ID, partial string) {
		part := merger.Partial{Vnode: v, Slice: slice, Bytes: []byte(partial)}
		system.Root.Send(pid, merger.Partials{Attempt: attempt, Parts: []merger.Partial{part}})
	}
	list := func(partials [][]byte) ([]byte, error) {
		var all []string
		for _, partial := range partials {
			all = append(all, string(partial))
		}
		return []byte(strings.Join(all, " and ")), nil
	}
	ask := func() {
		replies := make(chan string, 1)
		reply := func(result []byte, err error) { replies <- fmt.Sprintf("%q, %v", result, err) }
		system.Root.Send(pid, merger.Request{Epoch: epoch, Merge: list, Reply: reply})
		fmt.Println(<-replies)
	}

	send(1, "bob")
	ask()
	send(0, "ann") // partials are merged in the order of their vnodes, however they arrive
	ask()

	// Output:
	// "", not all partials were received
	// "ann and bob", <nil>
}
