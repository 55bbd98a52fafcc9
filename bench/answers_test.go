package bench_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// relayed is an event that its key passes on to the next key, until no hops are left.
type relayed struct{ Key, Hops uint64 }

type relayApp = sheaf.Instance[uint64, relayed, int64]

// BenchmarkAnswers measures how many round trips to the store a durable reply takes, and how many
// an event takes from one key to the next. The store is a directory that adds 20 ms to each
// request. One caller calls Ask, which returns a reply once the event is committed. Then one event
// travels along a chain of keys, each of which sends it to the next.
//
// The baseline is one request that creates an object in a store with the same delay, timed in the
// same round. The rows give the number of cluster members, which all run in one process. If there
// are several, the caller is not on the coordinator, the member that commits. Lower is better in
// the first three of these columns:
//
//   - Ask/request: the time of one Ask, divided by the baseline.
//   - hop/request: the time of one hop from key to key, divided by the baseline.
//   - requests/epoch: the puts and gets of all members for one Ask, which takes one checkpoint
//     (epoch).
//   - sheaf answers/s: the replies per second to the one caller.
//   - x store: that rate, divided by the baseline's. A reply needs a write, so the limit is 1.
func BenchmarkAnswers(b *testing.B) {
	for _, members := range []int{1, 3, 16} {
		b.Run(fmt.Sprint("members=", members), func(b *testing.B) {
			all, turns := openRelays(b, members), scale(20, 100)
			p, err := all[members-1].Producer(b.Context(), "caller")
			if err != nil {
				b.Fatal(err)
			}
			var asks, hops, requests, perSecond rates
			inRounds(b, func() {
				create, before := timeOfCreate(b), putsAndGets(all)
				ask := timeOf(b, turns, func(i int) error {
					_, err := sheaf.Ask[int64](b.Context(), p, relayed{Key: uint64(i)})
					return err
				})
				asks = append(asks, ask/create)
				perSecond = append(perSecond, float64(time.Second)/ask)
				requests = append(requests, float64(putsAndGets(all)-before)/float64(turns))
				hops = append(hops, timeOf(b, 1, func(int) error {
					if _, err := p.Send(b.Context(), relayed{Hops: uint64(turns)}); err != nil {
						return err
					}
					return all[members-1].Settle(b.Context())
				})/float64(turns+1)/create)
			})
			b.ReportMetric(asks.median(), "Ask/request")
			b.ReportMetric(hops.median(), "hop/request")
			b.ReportMetric(requests.median(), "requests/epoch")
			b.ReportMetric(perSecond.median(), "sheaf-answers/s")
			b.ReportMetric(1/asks.median(), "x-store")
		})
	}
}

func openRelays(b *testing.B, members int) []*relayApp {
	ctx := storehook.With(b.Context(), func(own backend.Objects) backend.Objects { return distant(own) })
	app := sheaf.App[uint64, relayed, int64]{
		Name: "relay", Sends: true, KeyOf: func(r relayed) uint64 { return r.Key },
		Update: func(t *sheaf.Turn, count *int64, r relayed) error {
			if *count++; r.Hops > 0 {
				sheaf.Send(t, relayed{r.Key + 1, r.Hops - 1})
			}
			sheaf.Answer(t, *count)
			return nil
		},
	}
	all := openTogether(ctx, b, membersOf(b, members, capacity), app)
	b.Cleanup(func() {
		var closing sync.WaitGroup
		for _, in := range all {
			closing.Go(func() { closeInstance(b, in.Close) })
		}
		closing.Wait()
	})
	return all
}

// timeOf returns the mean time of some calls, in nanoseconds.
func timeOf(b *testing.B, calls int, call func(i int) error) float64 {
	began := time.Now()
	for i := range calls {
		if err := call(i); err != nil {
			b.Fatal(err)
		}
	}
	return float64(time.Since(began)) / float64(calls)
}

func timeOfCreate(b *testing.B) float64 {
	store, err := backend.ObjectStore("file://"+b.TempDir(), "limit").Open(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	defer store.Close()
	far := distant(store.Objects())
	return timeOf(b, 10, func(i int) error { return far.Create(b.Context(), fmt.Sprint("ledger/", i), make([]byte, 1024)) })
}

func putsAndGets(all []*relayApp) (n int64) {
	for _, in := range all {
		r := in.Status().Requests
		n += r.Creates.Asked + r.Puts.Asked + r.Gets.Asked
	}
	return n
}
