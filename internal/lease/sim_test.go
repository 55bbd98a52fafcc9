package lease_test

import (
	"context"
	"flag"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/base/backoff"
	"github.com/sheaf-go/sheaf/internal/lease"
)

//nolint:gochecknoglobals // flags of the test
var (
	firstSeed = flag.Uint64("sim.from", 0, "the first seed")
	seeds     = flag.Uint64("sim.seeds", 60, "how many schedules are drawn")
)

// A schedule has faults for stormTime. Within settleTime after that, somebody must hold the lease for good:
// a late request takes up to a minute, and a patient newcomer as long again.
const (
	stormTime  = 12 * time.Minute
	settleTime = 200 * time.Second
	tick       = 200 * time.Millisecond
)

// world is one schedule: three hosts that take the lease of one bucket, and lose it in all ways.
type world struct {
	t       *testing.T
	seed    uint64
	bucket  *bucket
	isCalm  atomic.Bool
	takes   atomic.Int64
	running sync.WaitGroup

	mu     sync.Mutex // guards the fields below
	dice   *rand.Rand
	leases []*lease.Held // that have not ended
}

func (w *world) draw(n int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.dice.IntN(n)
}

func (w *world) upTo(d time.Duration) time.Duration {
	return time.Duration(w.draw(int(d/time.Millisecond))+1) * time.Millisecond
}

// countFresh returns how many leases are fresh now, and fails the test if that is more than one (I32).
func (w *world) countFresh() (n int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.leases = slices.DeleteFunc(w.leases, (*lease.Held).HasEnded)
	for _, h := range w.leases {
		if h.IsFresh() {
			n++
		}
	}
	if n > 1 && !w.t.Failed() {
		w.t.Errorf("seed %d: two leases are fresh at once", w.seed)
	}
	return n
}

// host is a machine with its clocks and its line.
type host struct {
	*world
	began  time.Time
	pace   float64 // of its clocks
	oneIn  int     // so many requests have one fault; 0 on a sound line
	cutEnd atomic.Int64

	clocks  sync.Mutex    // guards the fields below
	slept   time.Duration // in all its sleeps that have ended
	asleep  time.Time     // since when it sleeps; zero if it does not
	leaptBy time.Duration // its wall clock
}

// readClocks returns a monotonic clock that stands still during a sleep, and a wall clock that leaps.
func (h *host) readClocks() (monotonic, wall time.Time) {
	h.clocks.Lock()
	defer h.clocks.Unlock()
	passed := time.Duration(float64(time.Since(h.began)) * h.pace)
	stood := h.slept
	if !h.asleep.IsZero() {
		stood += time.Duration(float64(time.Since(h.asleep)) * h.pace)
	}
	return h.began.Add(passed - stood), h.began.Add(passed + h.leaptBy)
}

// sleep suspends the machine. Only the goroutine that makes requests matters, so no other is stopped.
func (h *host) sleep(d time.Duration) {
	h.clocks.Lock()
	h.asleep = time.Now()
	h.clocks.Unlock()
	<-time.After(d)
	h.clocks.Lock()
	defer h.clocks.Unlock()
	h.slept += time.Duration(float64(d) * h.pace)
	h.asleep = time.Time{}
}

func (h *host) leap(d time.Duration) {
	h.clocks.Lock()
	defer h.clocks.Unlock()
	h.leaptBy += d
}

// pass takes a request to the bucket, perhaps with a fault.
func (h *host) pass(ctx context.Context, _ string, arrive func()) error {
	defer h.countFresh()
	if backoff.Pause(ctx, h.upTo(80*time.Millisecond)) != nil || time.Now().UnixNano() < h.cutEnd.Load() {
		return backend.ErrUnknown
	}
	if h.isCalm.Load() || h.oneIn == 0 || h.draw(h.oneIn) > 0 {
		arrive()
		return nil
	}

	late := func() {
		h.running.Go(func() {
			<-time.After(h.upTo(time.Minute))
			arrive()
		})
	}
	pause := h.upTo([]time.Duration{4 * time.Second, 12 * time.Second, 40 * time.Second}[h.draw(3)])
	switch h.draw(9) {
	case 0: // it is lost
		return backend.ErrUnknown
	case 1: // its answer is
		arrive()
		return backend.ErrUnknown
	case 2:
		late()
		return backend.ErrUnknown
	case 3:
		h.cutEnd.Store(time.Now().Add(pause).UnixNano())
		return backend.ErrUnknown
	case 4: // it arrives twice
		late()
	case 5: // the process is paused before the request
		<-time.After(pause)
	case 6: // or after it
		defer func() { <-time.After(pause) }()
	case 7:
		h.sleep(pause)
	case 8:
		h.leap(pause)
	}
	arrive()
	return nil
}

// run starts one process after the other. Each takes the lease several times.
func (h *host) run(ctx context.Context) {
	for backoff.Pause(ctx, h.upTo(20*time.Second)) == nil {
		party := lease.NewParty(lease.Config{
			Objects: func() backend.Objects { return line{bucket: h.bucket, pass: h.pass} },
			Behind:  func() bool { return h.draw(4) == 0 },
		})
		party.SetClocks(h.readClocks)
		for h.draw(5) > 0 && ctx.Err() == nil {
			if held, err := party.Take(ctx, lease.Try{}); err == nil {
				h.hold(ctx, held)
			}
		}
	}
}

// hold keeps a lease for a while, and then closes or crashes.
func (h *host) hold(ctx context.Context, held *lease.Held) {
	defer held.Drop()
	h.takes.Add(1)
	h.mu.Lock()
	h.leases = append(h.leases, held)
	h.mu.Unlock()

	for end := time.Now().Add(h.upTo(time.Minute)); time.Now().Before(end) || h.isCalm.Load(); {
		if backoff.Pause(ctx, tick) != nil {
			return
		}
		if h.oneIn == 0 && !held.IsFresh() && !h.t.Failed() {
			h.t.Errorf("seed %d: a holder that reaches its bucket has lost its lease", h.seed)
		}
		if held.HasEnded() {
			return
		}
	}
	if h.draw(2) == 0 {
		held.Release(ctx, true)
	}
}

func (w *world) play() {
	ctx, stop := context.WithCancel(w.t.Context())
	defer w.running.Wait()
	defer stop()
	for range 3 {
		h := &host{world: w, began: time.Now(), oneIn: []int{2, 3, 10, 40, 0}[w.draw(5)]}
		h.pace = []float64{0.91, 1}[w.draw(2)]
		w.running.Go(func() { h.run(ctx) })
	}
	for passed := time.Duration(0); passed < stormTime+settleTime+time.Minute && !w.t.Failed(); passed += tick {
		<-time.After(tick)
		w.isCalm.Store(passed >= stormTime)
		if w.countFresh() == 0 && passed >= stormTime+settleTime {
			w.t.Errorf("seed %d: nobody holds the lease, long after the last fault", w.seed)
		}
	}
}

// TestNoTwoLeasesAreFreshAtOnce proves I32 for the lease alone.
func TestNoTwoLeasesAreFreshAtOnce(t *testing.T) {
	var takes int64
	for seed := *firstSeed; seed < *firstSeed+*seeds; seed++ {
		synctest.Test(t, func(t *testing.T) {
			w := &world{t: t, seed: seed, bucket: newBucket(), dice: rand.New(rand.NewPCG(seed, 0))}
			w.play()
			takes += w.takes.Load()
		})
	}
	if takes < 5*int64(*seeds) {
		t.Errorf("only %d takes, so the schedules prove little", takes)
	}
	t.Logf("%d takes", takes)
}
