// The timer of protoactor's receive timeout itself races with the actor.

//go:build slow && !race

package bridge_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf/actors/bridge"
)

// The producer looks at its file whenever it has had no message for a second.
func TestProducerKeepsItsReceiveTimeout(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, newSystem(), lists(), bridge.Config{})
		inlet := r.inlet()
		var file atomic.Uint64
		known := uint64(3)
		r.spawn(func(c actor.Context) {
			switch m := c.Message().(type) {
			case *actor.Started:
				bridge.Supply(c, inlet)
				c.SetReceiveTimeout(time.Second)
			case *actor.ReceiveTimeout:
				known = file.Load()
				c.SetReceiveTimeout(time.Second)
			case bridge.Demand:
				for n := range m.UpTo(known) {
					bridge.Put(c, inlet, n, word{"a", int(n)})
				}
			}
		})
		file.Store(10)
		<-time.After(2 * time.Minute)
		r.wantCount("a", 10)
	})
}
