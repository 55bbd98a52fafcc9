//go:build slow

package bridge_test

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
)

func TestUpdatesAndAsksOfOneSenderKeepTheirOrder(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		var open sync.WaitGroup
		done := func(question, reply any, err error) {
			if err != nil {
				t.Errorf("%+v: got %v and %v", question, reply, err)
			}
			open.Done()
		}
		shop := r.pid
		sender := r.system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
			w, is := c.Message().(word)
			if !is {
				return
			}
			question := []any{
				bridge.Ask[sheaf.Ignored, word]{Event: w},
				bridge.AskOnce[sheaf.Ignored, word]{Once: sheaf.Once{ID: fmt.Sprint(w.N)}, Event: w},
				update{w},
			}[w.N%3]
			c.ReenterAfter(c.RequestFuture(shop, question, 10*time.Second), func(reply any, err error) {
				if refused, is := bridge.AsRefused(reply); is {
					err = refused
				}
				done(question, reply, err)
			})
		}))
		open.Add(60)
		for n := range 60 {
			r.system.Root.Send(sender, word{"a", n})
		}
		open.Wait()
		if got, _, _ := r.in.Get(t.Context(), "a"); len(got) != 60 || !slices.IsSorted(got) {
			t.Errorf("got %v, want 0 to 59 in order", got)
		}
	})
}

func TestDropsAreAProblemForTenMinutes(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		r.tell("no update")
		r.tell(bridge.Get[string]{Key: "a"})
		<-time.After(9 * time.Minute)
		r.awaitProblem("messages were dropped, 2 since the start")
		<-time.After(2 * time.Minute)
		if got := r.in.Status().Counts.Dropped; got != 2 || problems(r.in) != "" {
			t.Errorf("after 11 minutes: got %d drops and the problems %q, want 2 and none", got, problems(r.in))
		}
	})
}

func TestSlowActorGetsEachMessageOnce(t *testing.T) {
	for _, remote := range []bool{false, true} {
		bubble(t, func(t *testing.T) {
			here, there, _ := nodes(t)
			var taken atomic.Int64
			slow := actor.PropsFromFunc(func(c actor.Context) {
				if m, is := c.Message().(spoken); is {
					taken.Add(int64(len(m.All)))
					<-time.After(100 * time.Second)
					c.Respond(m.Last())
				}
			})
			sink := bridge.Sink[int](here, here.Root.Spawn(slow))
			if remote {
				sink = bridge.RemoteSink[int](here, afar(there.Root.Spawn(bridge.Relay[int](there.Root.Spawn(slow)))))
			}
			r := newRig(t, here, lists(sink), bridge.Config{})
			for n := range 2 {
				r.ask(bridge.Ask[sheaf.Ignored, word]{Event: word{"a", n}})
			}
			<-time.After(10 * time.Minute)
			if got := taken.Load(); got != 2 || problems(r.in) != "" {
				t.Errorf("remote %v: got %d results and the problems %q, want 2 and none", remote, got, problems(r.in))
			}
		})
	}
}

func TestSenderOnAnotherNodeGetsItsRefusal(t *testing.T) {
	bubble(t, func(t *testing.T) {
		here, there, _ := nodes(t)
		r := newRig(t, here, lists(), bridge.Config{})
		relay := here.Root.Spawn(bridge.Relay[int](nil))
		for name, pid := range map[string]*actor.PID{"bridge": r.pid, "inlet": r.inlet(), "relay": relay} {
			reply, err := there.Root.RequestFuture(afar(pid), wrapperspb.String("a"), patience).Result()
			refused, is := bridge.AsRefused(reply)
			if !is {
				t.Fatalf("%s: got %v and %v, want a refusal", name, reply, err)
			}
			wantType[*bridge.MessageError](t, name, refused, "wrapperspb.StringValue")
		}
	})
}
