//go:build slow

package lab_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
)

const keys = 20_000

func keyOf(n uint64) string { return strconv.FormatUint(n*0x9E3779B97F4A7C15>>20%keys, 10) }

// event is asked, sent on, or read from a source.
type event struct {
	Key  string
	ID   uint64
	Asks bool
	Hops int  // that are still to follow
	Ends bool // the last hop emits the id
	Read bool
}

var ends = sheaf.NewOutput[uint64]("ends")

// apply counts the event, and sends it on.
func apply(t *sheaf.Turn, turns *int, e event) {
	*turns++
	if e.Asks {
		sheaf.Answer(t, *turns)
	}
	switch {
	case e.Hops > 0:
		sheaf.Send(t, event{Key: keyOf(e.ID + uint64(e.Hops)<<32), ID: e.ID, Hops: e.Hops - 1, Ends: e.Ends})
	case e.Ends:
		ends.Emit(t, e.ID)
	}
}

// counting returns an app whose keys count their turns. It passes the ids of ended chains to ended.
func counting(ended func(id uint64)) sheaf.App[string, event, int] {
	sink := sheaf.SinkFunc[uint64](func(_ context.Context, m sheaf.Messages[uint64]) error {
		for _, x := range m.All {
			ended(x.Value)
		}
		return nil
	})
	return sheaf.App[string, event, int]{
		Name: "lab", Sends: true, Outputs: []sheaf.Outlet{ends.To(sink)},
		KeyOf:  func(e event) string { return e.Key },
		Update: func(t *sheaf.Turn, turns *int, e event) error { apply(t, turns, e); return nil },
	}
}

// eventTakes is the virtual time of an event of a source.
const eventTakes = 20 * time.Microsecond

// machine is the two cores of a member, on which the events of sources take virtual time.
type machine struct {
	cores chan struct{}
	owed  [256]time.Duration // by vnode; a timer for each event would cost too much
	read  *atomic.Int64
}

func newMachine(read *atomic.Int64) *machine {
	return &machine{cores: make(chan struct{}, 2), read: read}
}

func (m *machine) update(t *sheaf.Turn, turns *int, e event) error {
	apply(t, turns, e)
	if !e.Read {
		return nil
	}
	m.read.Add(1)
	owed := &m.owed[t.Vnode()]
	*owed += eventTakes
	if *owed >= 25*eventTakes {
		m.cores <- struct{}{}
		<-time.After(*owed)
		<-m.cores
		*owed = 0
	}
	return nil
}

// backlog is a source without an end.
type backlog struct {
	name string
	at   uint64
}

// Log implements [sheaf.Source].
func (b backlog) Log() string { return b.name }

// Open implements [sheaf.Source].
func (b backlog) Open(_ context.Context, at uint64) (sheaf.Reader[event], error) {
	return &backlog{b.name, at}, nil
}

// Read implements [sheaf.Reader].
func (b *backlog) Read(_ context.Context, events []event, _ []uint64) (int, error) {
	for i := range events {
		b.at++
		events[i] = event{Key: keyOf(b.at), Read: true}
	}
	return len(events), nil
}

// Close implements [sheaf.Reader].
func (*backlog) Close() error { return nil }

// durations collects times. It is safe for concurrent use.
type durations struct {
	mu  sync.Mutex
	all []time.Duration
}

func (d *durations) add(took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.all = append(d.all, took)
}

// quantile returns one of the times, in whole milliseconds.
func (d *durations) quantile(q float64) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	slices.Sort(d.all)
	return d.all[int(q*float64(len(d.all)-1))].Round(time.Millisecond)
}

// load is callers that ask at random times, through random members.
type load struct {
	rate  float64 // calls in a second
	lasts time.Duration
	event func(id uint64) event
}

func asking(id uint64) event { return event{Key: keyOf(id), ID: id, Asks: true} }

// run returns the times of the answers, when all have come.
func (l load) run(t *testing.T, c *cluster[event, int]) *durations {
	t.Helper()
	var took durations
	var callers sync.WaitGroup
	r := rand.New(rand.NewPCG(1, 2))
	for id, end := uint64(1), time.Now().Add(l.lasts); time.Now().Before(end); id++ {
		member, e := r.IntN(len(c.producers)), l.event(id)
		callers.Go(func() {
			workFor(member)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			began := time.Now()
			if _, err := sheaf.Ask[int](ctx, c.producers[member], e); err != nil {
				t.Error(err)
			}
			took.add(time.Since(began))
		})
		<-time.After(time.Duration(r.ExpFloat64() / l.rate * float64(time.Second)))
	}
	callers.Wait()
	return &took
}
