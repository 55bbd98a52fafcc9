package bridge_test

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

// oldSupply polls as release v0.5.0 does. While lost is set, the replies do not arrive.
func oldSupply(t *testing.T, system *actor.ActorSystem, inlet *actor.PID, last *atomic.Uint64, lost *atomic.Bool) {
	type supplying struct {
		Producer string
		Sealed   uint64
		Has      *uint64 `cbor:",omitempty"`
		Anew     bool
	}
	type request struct{ Supply *supplying }
	type reply struct {
		Demand *struct {
			Ranges []struct{ From, To uint64 }
			Sealed uint64
		}
	}
	go func() {
		poll := supplying{Producer: "old", Anew: true}
		for t.Context().Err() == nil {
			data, _ := sheaf.CBOR[request]().Append(nil, &request{&poll})
			frame := &anypb.Any{TypeUrl: "sheaf/bridge.request", Value: data}
			answer, err := system.Root.RequestFuture(inlet, frame, 3*time.Second).Result()
			var got reply
			if frame, is := answer.(*anypb.Any); is && err == nil {
				_ = sheaf.CBOR[reply]().Decode(frame.Value, &got)
			}
			if lost.Load() {
				got.Demand = nil
				<-time.After(2 * time.Second)
			}
			if poll.Anew = got.Demand == nil; poll.Anew {
				<-time.After(250 * time.Millisecond)
				continue
			}
			poll.Sealed = got.Demand.Sealed
			for _, r := range got.Demand.Ranges {
				poll.Has = new(last.Load())
				for n := r.From; n <= min(r.To, *poll.Has); n++ {
					bridge.Put(system.Root, inlet, n, word{"a", int(n)})
				}
			}
		}
	}()
}

func TestProducerOfV050IsServed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		var last atomic.Uint64
		var lost atomic.Bool
		last.Store(100)
		oldSupply(t, r.system, r.inlet(), &last, &lost)
		<-time.After(20 * time.Second)
		r.wantLines("a", 1, 100)
		last.Store(200)
		<-time.After(time.Second)
		r.wantLines("a", 1, 200)
	})
}

// The producer of v0.5.0 repeats its last statement, also when it has got no demand since.
func TestProducerOfV050DoesNotMoveTheTimeWithoutADemand(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), timedLists(0), bridge.Config{})
		var last atomic.Uint64
		var lost atomic.Bool
		last.Store(1)
		oldSupply(t, r.system, r.inlet(), &last, &lost)
		<-time.After(time.Second)
		lost.Store(true)
		<-time.After(time.Second)
		last.Store(2) // three seconds before the timer
		<-time.After(20 * time.Second)
		lost.Store(false)
		<-time.After(30 * time.Second)
		if got := r.list("a"); !slices.Equal(got, []int{1, 2, -1}) {
			t.Errorf("got %v, want the timer (-1) last", got)
		}
	})
}

// A link that loses a reply every eight seconds must not starve the producer.
func TestProducerOfV050OnALossyLink(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		var last atomic.Uint64
		var lost atomic.Bool
		oldSupply(t, r.system, r.inlet(), &last, &lost)
		for range 30 {
			last.Add(1)
			<-time.After(7 * time.Second)
			lost.Store(true)
			<-time.After(1100 * time.Millisecond)
			lost.Store(false)
		}
		if got := len(r.list("a")); got < 25 {
			t.Errorf("%d of 30 lines; problems: %s", got, problems(r.in))
		}
	})
}
