//go:build slow

package sheaftest_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/url"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// note adds an entry to the agenda. Some goods make one that cannot be sealed.
func note(_ *sheaf.Turn, a *agenda, e sale) error {
	entry := &agenda{N: e.Amount, Due: time.Unix(e.Amount, 0).In(time.FixedZone("", int(e.Amount%7200))), Last: a.Last}
	switch a.Last = entry; e.Goods {
	case "year":
		entry.Due = entry.Due.AddDate(10_000, 0, 0)
	case "url":
		entry.Page = url.URL{Scheme: "https", Host: "shop.example:undefined"}
	case "cycle":
		entry.First = entry
	}
	return nil
}

func drawNotes(seed uint64) []sale {
	r, events := rand.New(rand.NewPCG(seed, 0)), make([]sale, 40)
	for i := range events {
		events[i] = sale{Shop: fmt.Sprint(r.IntN(10)), Amount: r.Int64N(1 << 32), Goods: [12]string{"year", "url", "cycle"}[r.IntN(12)]}
	}
	return events
}

func sameEntries(a, b agenda) bool {
	return a.N == b.N && a.Due.Equal(b.Due) && a.Page == b.Page && (a.Last == nil) == (b.Last == nil) && (a.Last == nil || sameEntries(*a.Last, *b.Last))
}

// reopened sends events to an instance, and returns the states that the next one finds.
func reopened(t *testing.T, app agendas, events []sale) map[string]agenda {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg := sheaf.Config{State: backend.Local(t.TempDir())}
	cfg.State.VnodeCapacity = 4
	in, err := sheaf.Open(t.Context(), cfg, app)
	must(err)
	p, err := in.Producer(t.Context(), "notes")
	must(err)
	_, err = p.SendBatch(t.Context(), events)
	must(errors.Join(err, in.Close(t.Context())))
	in, err = sheaf.Open(t.Context(), cfg, app)
	must(err)
	scan := in.Scan(t.Context())
	states := maps.Collect(scan.All())
	must(errors.Join(scan.Err(), in.Close(t.Context())))
	<-time.After(time.Minute) // lets the timers of the instances fire
	return states
}

// clustered sends events to a cluster of sheaftest, and returns its states.
func clustered(t *testing.T, app agendas, events []sale) map[string]agenda {
	c := sheaftest.NewCluster(t, app, 1)
	c.Send(events...)
	c.Check()
	return c.States()
}

func TestSealedStatesOpenEqualOrTheirEventsWereRejected(t *testing.T) {
	for name, run := range map[string]func(*testing.T, agendas, []sale) map[string]agenda{"instance": reopened, "sheaftest": clustered} {
		for seed := range uint64(5) {
			synctest.Test(t, func(t *testing.T) {
				var rejected sync.Map // of positions
				app, events, want := planning(note), drawNotes(seed), map[string]agenda{}
				app.DeadLetter = func(r sheaf.Rejected[sale]) {
					if e, ok := errors.AsType[*sheaf.StateError](r.Err); ok && e.Key == r.Event.Shop {
						rejected.Store(r.Position, true)
					}
				}
				got := run(t, app, events)
				for i, e := range events {
					_, was := rejected.Load(uint64(i) + 1)
					if was != (e.Goods != "") {
						t.Errorf("%s, seed %d: %+v was rejected: %v", name, seed, e, was)
					}
					if a := want[e.Shop]; !was && note(nil, &a, e) == nil {
						want[e.Shop] = a
					}
				}
				if !maps.EqualFunc(got, want, sameEntries) {
					t.Errorf("%s, seed %d: the states are not those of the accepted events", name, seed)
				}
			})
		}
	}
}

func TestUnsealableStatesPassOnlyWithADeadLetterHook(t *testing.T) {
	app := planning(func(t *sheaf.Turn, a *agenda, e sale) error {
		a.N, a.Last = a.N+1, nil // the next event would repair the state
		return note(t, a, e)
	})
	simulate := func() error {
		_, _, _, _, _, err := sheaftest.CheckSimulation(t, app, drawNotes(1), sheaftest.Runs(2))
		return err
	}
	if simulate() == nil {
		t.Error("without a hook: passed, want an error")
	}
	app.DeadLetter = func(sheaf.Rejected[sale]) {}
	if err := simulate(); err != nil {
		t.Errorf("with a hook: %v", err)
	}
	app.StateCodec = unreadable{sheaf.CBOR[agenda]()}
	if simulate() == nil {
		t.Error("with a codec that reads no state: passed, want an error")
	}
}

type unreadable struct{ sheaf.Codec[agenda] }

func (unreadable) Decode([]byte, *agenda) error { return errors.New("unreadable") }
