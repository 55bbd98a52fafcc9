package demand_test

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/actors/bridge/internal/demand"
)

const (
	size = 256
	step = 10 * time.Millisecond
)

// pool is a model of a producer with a round-robin pool of parsers before a window.
type pool struct {
	messages uint64
	parsers  int
	// parse returns how long a parser takes for its next message, and whether it loses it.
	parse func(now time.Duration) (takes time.Duration, lost bool)
}

type parser struct {
	mailbox []uint64
	current uint64 // 0 if it is lost, or there is none
	until   time.Duration
}

// outcome is what a run has cost.
type outcome struct {
	took    time.Duration
	sent    int
	waiting int // most messages in all mailboxes at one time
}

// run passes all messages, and checks that each is new exactly once before it is ready.
func (p pool) run(t *testing.T) (got outcome) {
	t.Helper()
	w, parsers, kept := demand.NewWindow(size, 0), make([]parser, p.parsers), map[uint64]int{}
	for waiting := 0; w.Limit() < p.messages+size; got.took += step {
		if got.took > 10*time.Hour {
			t.Fatalf("only %d of %d messages have passed", w.Limit()-size, p.messages)
		}
		now := time.Unix(0, 0).Add(got.took)
		w.Observe(now)
		for _, r := range w.Demand(now) {
			for n := r.From; n <= min(r.To, p.messages); n++ {
				to := &parsers[got.sent%p.parsers]
				to.mailbox = append(to.mailbox, n)
				got.sent++
				waiting++
			}
		}
		got.waiting = max(got.waiting, waiting)
		for i := range parsers {
			for x := &parsers[i]; x.until <= got.took; waiting-- {
				if x.current != 0 && w.Arrive(x.current) == demand.New {
					kept[x.current]++
				}
				if x.current = 0; len(x.mailbox) == 0 {
					break
				}
				takes, lost := p.parse(got.took)
				if !lost {
					x.current = x.mailbox[0]
				}
				x.mailbox, x.until = x.mailbox[1:], got.took+takes
			}
		}
		ready, _ := w.Ready()
		for n := ready.From; n <= ready.To; n++ {
			if kept[n] != 1 {
				t.Fatalf("number %d is ready, and was new %d times", n, kept[n])
			}
		}
		w.Fed(ready.To)
	}
	return got
}

func TestEachNumberPassesOnceWhateverIsLost(t *testing.T) {
	for seed := range uint64(50) {
		dice := rand.New(rand.NewPCG(seed, 0))
		loss := dice.Float64() / 2
		pool{1 + dice.Uint64N(2000), 1 + dice.IntN(8), func(time.Duration) (time.Duration, bool) {
			return time.Duration(dice.IntN(3)) * step, dice.Float64() < loss
		}}.run(t)
	}
}

func TestSlowParsersAreNotFloodedWithCopies(t *testing.T) {
	dice := rand.New(rand.NewPCG(1, 0))
	for name, takes := range map[string]func() time.Duration{
		"200 ms each":       func() time.Duration { return 200 * time.Millisecond },
		"3 s each":          func() time.Duration { return 3 * time.Second },
		"up to 1 s":         func() time.Duration { return time.Duration(dice.IntN(100)) * step },
		"1 s for every 10.": func() time.Duration { return time.Duration(dice.IntN(10)/9) * time.Second },
	} {
		for _, parsers := range []int{1, 4} {
			got := pool{3000, parsers, func(time.Duration) (time.Duration, bool) { return takes(), false }}.run(t)
			if got.sent > 4500 || got.waiting > 2*size {
				t.Errorf("%s, %d parsers: got %+v for 3000 messages and a window of %d", name, parsers, got, size)
			}
		}
	}
}

func TestLostWindowIsBackSoonAfterAnOutage(t *testing.T) {
	got := pool{3000, 4, func(now time.Duration) (time.Duration, bool) { return 0, now < time.Hour }}.run(t)
	if got.took > time.Hour+12*time.Second || got.sent > 3000+size+400 {
		t.Errorf("got %+v, want an end 12 s after the hour, and one demand in 10 s meanwhile", got)
	}
}

func TestNumbersThatNobodyHasDemandedAreToldApart(t *testing.T) {
	w := demand.NewWindow(size, 100)
	w.Demand(time.Now())
	for n, want := range map[uint64]demand.Verdict{
		1: demand.Restarted, 100: demand.Repeat, 100 + size: demand.New, 101 + size: demand.Ahead,
	} {
		if got := w.Arrive(n); got != want {
			t.Errorf("number %d after 100: got verdict %d, want %d", n, got, want)
		}
	}
}
