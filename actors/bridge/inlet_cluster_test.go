//go:build slow

package bridge_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/asynkron/protoactor-go/actor"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/bridge"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// Each member tries to open the inlet, while members crash and are cut off.
func TestClusterKeepsMessagesWhole(t *testing.T) {
	const messages, keys = 150, 6
	for seed := range uint64(2) {
		bubble(t, func(t *testing.T) {
			c := sheaftest.NewCluster(t, lists(), 3)
			dice := rand.New(rand.NewPCG(seed, 1))
			began := time.Now()
			var parses atomic.Int64
			var wg sync.WaitGroup
			ctx, cancel := context.WithCancel(t.Context())
			run := func(in *instance) {
				system := newSystem()
				for ctx.Err() == nil && in.Err() == nil {
					props, err := bridge.Inlet(ctx, in, "lines", bridge.Config{Pending: 8})
					if err != nil {
						<-time.After(300 * time.Millisecond)
						continue
					}
					inlet := system.Root.Spawn(props)
					producer := system.Root.Spawn(actor.PropsFromFunc(func(c actor.Context) {
						switch m := c.Message().(type) {
						case *actor.Started:
							bridge.SupplyWithFingerprints(c, inlet, func(n uint64) []byte { return fmt.Append(nil, n) })
						case bridge.Demand:
							last, upTo := uint64(time.Since(began)/(300*time.Millisecond)), m.UpTo
							if last >= messages {
								last, upTo = messages, m.UpToEnd
							}
							for n := range upTo(last) {
								parse := int(parses.Add(1))
								var events []word
								for _, key := range rand.Perm(keys) {
									events = append(events, word{fmt.Sprint(key), int(n)*1e6 + parse})
								}
								bridge.Put(c, inlet, n, events...)
							}
						}
					}))
					for ctx.Err() == nil && in.Err() == nil {
						<-time.After(300 * time.Millisecond)
					}
					_ = system.Root.StopFuture(producer).Wait()
					_ = system.Root.StopFuture(inlet).Wait()
				}
			}
			for i := range 3 {
				in := c.Member(i)
				wg.Go(func() { run(in) })
			}
			for time.Since(began) < 50*time.Second {
				<-time.After(time.Duration(dice.IntN(3000)) * time.Millisecond)
				i, d := dice.IntN(3), time.Duration(dice.IntN(8000))*time.Millisecond
				if dice.IntN(2) == 0 {
					c.Cut(i)
					<-time.After(d)
					c.Heal()
					continue
				}
				c.Crash(i)
				<-time.After(d)
				c.Start(i)
				in := c.Member(i)
				wg.Go(func() { run(in) })
			}
			<-time.After(25 * time.Second)
			states := c.States()
			for key := range keys {
				got := states[fmt.Sprint(key)]
				ordered := len(got) == messages
				for i, v := range got {
					ordered = ordered && v/1e6 == i+1
				}
				if !ordered || !slices.Equal(got, states["0"]) {
					t.Errorf("seed %d, key %d: %d events, in order: %v", seed, key, len(got), ordered)
				}
			}
			if !slices.ContainsFunc(c.Member(0).Cuts(), func(c sheaf.Cut) bool { return c.Ended }) {
				t.Errorf("seed %d: no end: %+v", seed, c.Member(0).Cuts())
			}
			cancel()
			wg.Wait()
		})
	}
}
