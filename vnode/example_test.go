package vnode_test

import (
	"fmt"
	"log/slog"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/partition/lane"
	"github.com/sheaf-go/sheaf/vnode"
)

// A vnode counts votes. The example plays the parts that sheaf.Open otherwise runs around it: the
// restore, a producer, the coordinator and the checkpointer.
func Example() {
	app := &vnode.App[string, string, int]{
		Keys:   vnode.NewKeyOps[string](),
		KeyOf:  func(name string) string { return name },
		Update: func(_ *vnode.Turn, votes *int, _ string) error { *votes++; return nil },
		State:  vnode.CBOR[int](),
	}
	around := &surroundings{captures: make(chan vnode.Capture, 1)}

	silent := func(*actor.ActorSystem) *slog.Logger { return slog.New(slog.DiscardHandler) }
	system := actor.NewActorSystem(actor.WithLoggerFactory(silent))
	defer system.Shutdown()
	pid := system.Root.Spawn(actor.PropsFromProducer(func() actor.Actor {
		return vnode.NewActor(0, app, around, new(vnode.Poison), nil)
	}))

	// The newest record says that this process owns the only vnode, and has opened a producer.
	self := vnode.Member{Instance: "a", Incarnation: uuid.New()}
	record := &vnode.View{
		Seq:         1,
		Term:        1,
		Assignment:  vnode.Assignment{Version: 1, Members: []vnode.Member{self}, Owners: []int{0}},
		Tips:        make([]vnode.SliceID, 1),
		Generations: map[string]uint64{"web": 1},
		Lanes:       new(lane.Table), // it lists no source
	}

	// A vnode begins with its slice of the state, which is empty in a new store.
	system.Root.Send(pid, &vnode.Restored[string, int]{
		Slice:      vnode.NewSlice(app.Keys, app.State),
		View:       record,
		Activation: vnode.Activation{Incarnation: self.Incarnation, N: 1},
		Self:       self,
	})

	// The producer's batch arrives twice. Its positions tell the vnode to apply it once.
	for range 2 {
		batch := &vnode.Batch[string]{Owner: around}
		batch.Header = vnode.Header{Origin: "web", Generation: 1, From: 0, To: 3}
		for i, name := range []string{"ann", "bob", "ann"} {
			batch.Append(name, app.Keys.Hash(name), uint64(i+1))
		}
		system.Root.Send(pid, batch)
	}

	// The coordinator wants to seal an epoch, so the vnode captures what has changed.
	attempt := vnode.Attempt{Term: 1, Number: 1, Version: 1}
	system.Root.Send(pid, &vnode.OpenAttempt{Attempt: attempt, View: record})
	capture := <-around.captures

	fmt.Println("position of the producer:", capture.Producers["web"].At)
	for delta := capture.Delta; len(delta) > 0; {
		entry, rest, err := vnode.NextEntry(delta)
		if err != nil {
			panic(err)
		}
		var votes int
		if err := app.State.Decode(entry.Value, &votes); err != nil {
			panic(err)
		}
		fmt.Printf("%s: %d\n", entry.Key, votes)
		delta = rest
	}

	// Unordered output:
	// position of the producer: 3
	// ann: 2
	// bob: 1
}

// surroundings stands for the instance of a vnode, and for the owner of its batches. It passes the
// captures on, and ignores all else.
type surroundings struct{ captures chan vnode.Capture }

func (s *surroundings) Capture(c vnode.Capture) { s.captures <- c }

func (*surroundings) Reach(vnode.Attempt, vnode.ID, vnode.Sizes) vnode.Epoch { return 0 }
func (*surroundings) Moves(vnode.Attempt, vnode.ID) bool                     { return false }

func (*surroundings) Restore(vnode.ID)                     {}
func (*surroundings) Reply(vnode.Reply)                    {}
func (*surroundings) Took(vnode.ID, int)                   {}
func (*surroundings) Applied(vnode.ID, bool)               {}
func (*surroundings) WakesAt(vnode.ID, vnode.Millis)       {}
func (*surroundings) Due(vnode.Millis)                     {}
func (*surroundings) Rejected([]vnode.Rejected[string])    {}
func (*surroundings) Foreign(*vnode.Batch[string])         {}
func (*surroundings) Holds(vnode.ID, int)                  {}
func (*surroundings) Hurry()                               {}
func (*surroundings) Panicked(vnode.ID, *vnode.PanicError) {}
func (*surroundings) Finish(*vnode.Batch[string])          {}
