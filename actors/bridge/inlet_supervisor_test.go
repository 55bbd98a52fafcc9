//go:build slow

package bridge_test

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"
	"github.com/asynkron/protoactor-go/router"

	"github.com/sheaf-go/sheaf/actors/bridge"
)

func TestInletLetsAParserOutliveABadLine(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		inlet := r.inlet()
		var mended atomic.Bool
		pool := r.system.Root.Spawn(router.NewRoundRobinPool(1, actor.WithFunc(func(c actor.Context) {
			if n, is := c.Message().(uint64); is {
				if n == 5 && !mended.Load() {
					panic("a bad line")
				}
				bridge.Put(c, inlet, n, word{"a", int(n)})
			}
		})))
		defer r.stop(pool)
		f := &textFile{put: func(c actor.Context, _ *actor.PID, n uint64) bool { c.Send(pool, n); return true }}
		f.lines.Store(linesOf("a", 0))
		f.start(t, r.system, inlet)
		for n := range 100 { // the lines that arrive meanwhile must not shorten the pause
			f.lines.Store(linesOf("a", n+1))
			<-time.After(50 * time.Millisecond)
		}

		r.awaitProblem("number 5 is missing")
		<-time.After(time.Minute)
		mended.Store(true)
		f.awaitSealed(t, 100)
		r.wantLines("a", 1, 100)
	})
}

func TestInletLetsAProducerOutliveItsPanics(t *testing.T) {
	for name, panicsAt := range map[string]func(demands int) bool{
		"each demand":       func(int) bool { return true },
		"each third demand": func(demands int) bool { return demands%3 == 0 },
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, newSystem(), lists(), bridge.Config{})
				var mended atomic.Bool
				demands := 0
				f := &textFile{before: func() {
					if demands++; !mended.Load() && panicsAt(demands) {
						panic("the file cannot be read")
					}
				}}
				f.lines.Store(linesOf("a", 1000))
				f.start(t, r.system, r.inlet())
				r.awaitProblem("restarts again and again")
				<-time.After(time.Minute)
				mended.Store(true)
				f.awaitSealed(t, 1000)
				r.wantLines("a", 1, 1000)
			})
		})
	}
}

// leakyMailbox drops every third message.
type leakyMailbox struct {
	actor.Mailbox
	posted atomic.Int64
}

func newLeakyMailbox() actor.Mailbox { return &leakyMailbox{Mailbox: actor.Unbounded()()} }

func (b *leakyMailbox) PostUserMessage(message any) {
	if b.posted.Add(1)%3 != 0 {
		b.Mailbox.PostUserMessage(message)
	}
}

func TestInletRepeatsWhatMailboxesDrop(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r, leaky := newRig(t, newSystem(), lists(), bridge.Config{}), actor.WithMailbox(newLeakyMailbox)
		props, err := bridge.Inlet(t.Context(), r.in, "lines", bridge.Config{}, leaky)
		wantError(t, "open", err, nil)
		inlet := r.system.Root.Spawn(props)
		defer r.stop(inlet)
		f := &textFile{ends: true, fingerprints: true}
		f.lines.Store(linesOf("a", 30))
		f.start(t, r.system, inlet, leaky)
		<-time.After(3 * time.Minute)
		if last := f.last.Load(); !last.Ended {
			t.Errorf("the last demand is %+v, want the end", last)
		}
		r.wantLines("a", 1, 30)
	})
}

func TestInletSendsNoDemandAfterStopping(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		inlet := r.inlet()
		for range 10 {
			stopping := false
			producer := r.system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
				switch c.Message().(type) {
				case *actor.Started:
					bridge.Supply(c, inlet)
					<-time.After(time.Second) // the demand arrives meanwhile, and so does the Stop
				case *actor.Stopping:
					stopping = true
				case bridge.Demand:
					t.Errorf("got a demand; after Stopping: %v", stopping)
				}
			}))
			<-time.After(time.Second / 2)
			r.stop(producer)
			<-time.After(10 * time.Second) // the lease ends
		}
	})
}

// The producer's demands never fail. It panics at another message, or pauses its supply.
func TestProducerThatRestartsNowAndThenGetsDemands(t *testing.T) {
	for _, how := range []string{"panic", "pause"} {
		t.Run(how, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, newSystem(), lists(), bridge.Config{})
				inlet := r.inlet()
				var last atomic.Uint64
				var supply *actor.PID
				producer := r.spawn(func(c actor.Context) {
					switch m := c.Message().(type) {
					case *actor.Started:
						supply = bridge.Supply(c, inlet)
					case string:
						if m == "panic" {
							panic("an unrelated message")
						}
						c.Stop(supply)
						supply = bridge.Supply(c, inlet)
					case bridge.Demand:
						for n := range m.UpTo(last.Load()) {
							bridge.Put(c, inlet, n, word{"a", int(n)})
						}
					}
				})
				for range 40 {
					last.Add(1)
					<-time.After(8 * time.Second)
					r.system.Root.Send(producer, how)
				}
				if got := len(r.list("a")); got < 35 {
					t.Errorf("%d of 40 lines after 320 s; problems: %s", got, problems(r.in))
				}
			})
		})
	}
}

func TestStandbyReplacesAProducerThatAlwaysPanics(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		inlet := r.inlet()
		broken, standby := &textFile{before: func() { panic("its disk is gone") }}, new(textFile)
		standby.lines.Store(linesOf("a", 50))
		broken.start(t, r.system, inlet)
		<-time.After(10 * time.Millisecond)
		standby.start(t, r.system, inlet)
		<-time.After(5 * time.Minute)
		r.wantCount("a", 50)
	})
}

// The producer forwards its demands to a reader, whose query takes 400 ms.
func TestForwardedDemandsDoNotPileUp(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		inlet := r.inlet()
		var last, puts atomic.Uint64
		var waiting atomic.Int64
		reader := r.spawn(func(c actor.Context) {
			if m, is := c.Message().(bridge.Demand); is {
				<-time.After(400 * time.Millisecond)
				for n := range m.UpTo(last.Load()) {
					puts.Add(1)
					bridge.Put(c, inlet, n, word{"a", int(n)})
				}
				waiting.Add(-1)
			}
		})
		r.spawn(func(c actor.Context) {
			switch m := c.Message().(type) {
			case *actor.Started:
				bridge.Supply(c, inlet)
			case bridge.Demand:
				waiting.Add(1)
				c.Send(reader, m)
			}
		})
		<-time.After(5 * time.Minute)
		piled := waiting.Load()
		last.Store(50)
		began := time.Now()
		for len(r.list("a")) < 50 && time.Since(began) < 10*time.Minute {
			<-time.After(time.Second)
		}
		if took := time.Since(began); piled > 10 || took > 30*time.Second {
			t.Errorf("%d demands wait after 5 quiet minutes; then 50 lines take %v and %d puts", piled, took, puts.Load())
		}
	})
}

func TestInletSurvivesOnePanicOfAMiddleware(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		var failed atomic.Bool
		fail := actor.WithReceiverMiddleware(func(next actor.ReceiverFunc) actor.ReceiverFunc {
			return func(c actor.ReceiverContext, e *actor.MessageEnvelope) {
				if strings.Contains(fmt.Sprintf("%T", e.Message), "arrivals") && !failed.Swap(true) {
					panic("once")
				}
				next(c, e)
			}
		})
		props, err := bridge.Inlet(t.Context(), r.in, "lines", bridge.Config{}, fail)
		wantError(t, "open", err, nil)
		inlet := r.system.Root.Spawn(props)
		defer r.stop(inlet)
		f := new(textFile)
		f.lines.Store(linesOf("a", 10))
		f.start(t, r.system, inlet)
		<-time.After(2 * time.Minute)
		r.wantCount("a", 10)
	})
}
