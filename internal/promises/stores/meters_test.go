//go:build slow

package stores_test

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// TestReleasedTablesContinue covers tables that replace and delete entries of older ones, with
// wake-ups and request ids, and their backup.
func TestReleasedTablesContinue(t *testing.T) {
	t.Parallel()
	metersScript(withTables).Run(t)
}

// TestReleasedJournalContinues covers answers that no epoch has, with their messages, wake-ups,
// deletions and request ids, and with the unsealed events of a source that they have seen.
func TestReleasedJournalContinues(t *testing.T) {
	t.Parallel()
	metersScript(withJournal).Run(t)
}

func metersScript(s setting) releasetest.Script {
	return releasetest.Script{
		Name:  "meters-" + string(s),
		Since: "v0.3.0",
		Write: func(t *testing.T, dir string) {
			synctest.Test(t, func(t *testing.T) { writeMeters(t, dir, s) })
		},
		Continue: func(t *testing.T, dir, _ string) {
			for _, from := range []origin{fromCrash, fromBackup} {
				requests := earlyRequests
				if s == withJournal && from == fromCrash {
					requests = slices.Concat(earlyRequests, lateRequests)
				}
				for _, now := range []setting{s, inMemory} {
					from.resume(t, string(now), dir, func(t *testing.T, store string) {
						continueMeters(t, dir, now.config(t, store), requests)
					})
				}
			}
		},
	}
}

// reading adds units to a meter, and is answered with their sum.
type reading struct {
	Meter  string
	Units  int64
	Remove bool
	Remind bool   // the meter gets a wake-up
	ID     string // of a request; its reading is also emitted
}

type meter struct {
	Units     int64
	Reminders int
}

// The meters fill more than one block of a table in each vnode.
const meters = 800

func meterName(i int) string { return fmt.Sprintf("meter-%04d", i) }

// A producer sends the rounds before sealedRound. A source has that and the next, which no epoch
// has at the crash. The last round comes after the restart.
const (
	sealedRound   = 3
	unsealedRound = 4
	lastRound     = 5
)

// readings returns a round. The first has all meters, and each later one a few of them.
func readings(round int) (all []reading) {
	step := [...]int{1, 7, 11, 13, 50, 3}[round]
	for i := 0; i < meters; i += step {
		all = append(all, reading{
			Meter:  meterName(i),
			Units:  int64(1000*round + i + 1),
			Remove: (round == 1 || round == 2) && i%3 == 0,
			Remind: i%200 == round,
		})
	}
	return all
}

// The early requests follow the sealed round. The late ones follow the unsealed round, and only a
// journal has them.
var (
	earlyRequests = []reading{
		{ID: "early sum", Meter: meterName(1), Units: 5},
		{ID: "early removal", Meter: meterName(2), Units: 6, Remove: true},
	}
	lateRequests = []reading{
		{ID: "sum with an unsealed event", Meter: meterName(50), Units: 7},
		{ID: "second note of a key", Meter: meterName(50), Units: 8},
		{ID: "late removal", Meter: meterName(200), Units: 9, Remove: true},
		{ID: "new key with a wake-up", Meter: "new", Units: 10, Remind: true},
	}
)

// grid is the source, and its reader. It holds the unsealed round back until late is closed.
type grid struct {
	late     chan struct{}
	position int
}

func (*grid) Log() string  { return "grid" }
func (*grid) Close() error { return nil }

func (g *grid) Open(_ context.Context, position uint64) (sheaf.Reader[reading], error) {
	return &grid{g.late, int(position)}, nil
}

func (g *grid) Read(ctx context.Context, into []reading, _ []uint64) (int, error) {
	log := readings(sealedRound)
	if g.position >= len(log) {
		log = append(log, readings(unsealedRound)...)
		select {
		case <-g.late:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	if g.position == len(log) {
		<-ctx.Done()
		return 0, ctx.Err()
	}
	n := copy(into, log[g.position:])
	g.position += n
	return n, nil
}

type meterInstance = sheaf.Instance[string, reading, meter]

func openMeters(ctx context.Context, t *testing.T, c sheaf.Config, to *sink[reading]) *meterInstance {
	t.Helper()
	requests := sheaf.NewOutput[reading]("requests")
	in, err := sheaf.Open(ctx, c, sheaf.App[string, reading, meter]{
		Name:  "meters",
		KeyOf: func(r reading) string { return r.Meter },
		Update: func(t *sheaf.Turn, m *meter, r reading) error {
			m.Units += r.Units
			sheaf.Answer(t, m.Units)
			if r.ID != "" {
				requests.Emit(t, r)
			}
			if r.Remove {
				t.Delete()
			} else if r.Remind {
				t.WakeAt(t.Now().Add(dueLate - sinceBegin()))
			}
			return nil
		},
		Wake: func(_ *sheaf.Turn, _ string, m *meter) error {
			m.Reminders++
			return nil
		},
		Outputs: []sheaf.Outlet{requests.To(to)},
	})
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return in
}

func writeMeters(t *testing.T, dir string, s setting) {
	var (
		to      sink[reading]
		crashed atomic.Bool
	)
	store := filepath.Join(dir, "store")
	ctx := storehook.With(withRoomFor(t.Context(), 16), func(o backend.Objects) backend.Objects {
		return crashing{o, &crashed}
	})
	in := openMeters(ctx, t, s.config(t, store), &to)
	sender, err := in.Producer(ctx, "desk")
	must(t, err)
	ask := func(requests []reading) {
		for _, r := range requests {
			_, err := sheaf.AskOnce[int64](ctx, sender, once(r.ID), r)
			must(t, err)
		}
	}

	// Each round has its own epoch.
	for round := range sealedRound {
		_, err = sender.SendBatch(ctx, readings(round))
		must(t, err)
		must(t, in.Flush(ctx))
	}
	source := &grid{late: make(chan struct{})}
	_, err = in.Attach(ctx, "grid", source)
	must(t, err)
	pass(2 * time.Second)
	ask(earlyRequests)
	pass(5 * time.Second) // the sink takes their messages
	backUp(t, dir)
	pass(5 * time.Second)

	// From here on the store takes no record.
	crashed.Store(true)
	close(source.late)
	pass(100 * time.Millisecond)
	if s == withJournal {
		ask(lateRequests)
	}
	releasetest.Crash(in)
	save(t, filepath.Join(dir, "sink.json"), &to)

	// The store must have what the script is about.
	if s == withJournal {
		wantUnsealedAnswers(t, dir)
		return
	}
	wantTables(t, openMeters(t.Context(), t, s.config(t, fromCrash.copy(t, dir)), &to))
}

// continueMeters opens a store in which some requests were answered.
func continueMeters(t *testing.T, dir string, c sheaf.Config, requests []reading) {
	ctx := t.Context()
	var to sink[reading]
	load(t, filepath.Join(dir, "sink.json"), &to)
	want := plainMeters(requests)

	// The source is read to its end.
	in := openMeters(ctx, t, c, &to)
	source := &grid{late: make(chan struct{})}
	close(source.late)
	_, err := in.Attach(ctx, "grid", source)
	must(t, err)
	pass(5 * time.Second)
	want.compare(t, "after the start", in)

	// Only a remembered answer fits these tries, which have other units.
	sender, err := in.Producer(ctx, "desk")
	must(t, err)
	for _, r := range requests {
		got, err := sheaf.AskOnce[int64](ctx, sender, once(r.ID), reading{Meter: r.Meter, Units: -1})
		if err != nil || got != want.answers[r.ID] {
			t.Errorf("request %q: got %d, %v; want %d", r.ID, got, err, want.answers[r.ID])
		}
	}

	// New events and the old wake-ups change the states.
	_, err = sender.SendBatch(ctx, readings(lastRound))
	must(t, err)
	want.apply(readings(lastRound))
	passUntil(dueLate - time.Second)
	want.compare(t, "before the wake-ups", in)
	pass(10 * time.Second)
	want.wake()
	want.compare(t, "after the wake-ups", in)
	must(t, in.Close(ctx))

	// What this release has written on top opens, too.
	in = openMeters(ctx, t, c, &to)
	want.compare(t, "after the second start", in)
	must(t, in.Close(ctx))
	if got := sortedText(to.all()); !slices.Equal(got, sortedText(requests)) {
		t.Errorf("messages:\ngot  %v\nwant %v", got, sortedText(requests))
	}
}

// meterModel runs the script without Sheaf.
type meterModel struct {
	states  map[string]meter
	wakes   map[string]bool
	answers map[string]int64 // by request id
}

// plainMeters runs the rounds up to the unsealed one, and the requests at their places.
func plainMeters(requests []reading) *meterModel {
	m := &meterModel{map[string]meter{}, map[string]bool{}, map[string]int64{}}
	for round := range sealedRound + 1 {
		m.apply(readings(round))
	}
	m.apply(requests[:len(earlyRequests)])
	m.apply(readings(unsealedRound))
	m.apply(requests[len(earlyRequests):])
	return m
}

func (m *meterModel) apply(all []reading) {
	for _, r := range all {
		state := m.states[r.Meter]
		state.Units += r.Units
		m.states[r.Meter] = state
		m.answers[r.ID] = state.Units
		if r.Remove {
			delete(m.states, r.Meter)
			delete(m.wakes, r.Meter)
		} else if r.Remind {
			m.wakes[r.Meter] = true
		}
	}
}

func (m *meterModel) wake() {
	for key := range m.wakes {
		state := m.states[key]
		state.Reminders++
		m.states[key] = state
	}
}

func (m *meterModel) compare(t *testing.T, when string, in *meterInstance) {
	t.Helper()
	must(t, in.Flush(t.Context()))
	wantSame(t, "meters "+when, scanned(t, in), m.states)
}

// wantSame names each key in which two maps differ, and then ends the test.
func wantSame[V comparable](t *testing.T, what string, got, want map[string]V) {
	t.Helper()
	if maps.Equal(got, want) {
		return
	}
	keys := maps.Clone(want)
	maps.Copy(keys, got)
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		g, found := got[key]
		w, wanted := want[key]
		switch {
		case !found:
			t.Errorf("%s: %s is lost, want %+v", what, key, w)
		case !wanted:
			t.Errorf("%s: %s is %+v, want none", what, key, g)
		case g != w:
			t.Errorf("%s: %s:\ngot  %+v\nwant %+v", what, key, g, w)
		}
	}
	t.FailNow()
}
