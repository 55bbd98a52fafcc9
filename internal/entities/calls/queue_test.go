package calls_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/google/uuid"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/entities/calls"
)

// model runs a queue, and checks it against plain lists.
type model struct {
	t       *testing.T
	limits  calls.Limits
	queue   *calls.Queue
	now     time.Duration
	open    map[uuid.UUID]bool // the calls that need a try
	running []*calls.Call
}

// pump begins all tries that may begin.
func (m *model) pump() {
	for c := m.queue.Next(m.now); c != nil; c = m.queue.Next(m.now) {
		ofGroup := 1
		for _, other := range m.running {
			if other == c {
				m.t.Fatal("a call has two tries at once")
			}
			if other.Key == c.Key {
				ofGroup++
			}
		}
		m.running = append(m.running, c)
		if !m.open[c.ID] || len(m.running) > m.limits.Parallel || m.limits.PerGroup > 0 && ofGroup > m.limits.PerGroup {
			m.t.Fatalf("call %v is open: %t, with %d tries, %d of its group", c.ID, m.open[c.ID], len(m.running), ofGroup)
		}
	}
	if n := m.queue.Counts(); n.Running != len(m.running) || n.Failing < 0 || n.Failing > len(m.open) {
		m.t.Fatalf("got %+v with %d tries and %d calls", n, len(m.running), len(m.open))
	}
}

func (m *model) endTry(i int, succeeds bool, pause time.Duration) {
	c := m.running[i]
	m.running = append(m.running[:i], m.running[i+1:]...)
	if !succeeds {
		m.queue.Fail(c, &errkind.Error{Text: "down"}, pause, m.now)
		return
	}
	if counts := m.queue.Finish(c); counts != m.open[c.ID] {
		m.t.Fatalf("the outcome counts: %t, and its call is open: %t", counts, m.open[c.ID])
	}
	delete(m.open, c.ID)
	m.queue.Remove(c, m.now)
}

func TestEveryCallEndsWithinItsLimits(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		limits := calls.Limits{Parallel: 1 + random.IntN(20), PerGroup: random.IntN(4), Rate: float64(50 * random.IntN(2))}
		m := &model{t: t, limits: limits, queue: calls.New(limits), open: map[uuid.UUID]bool{}}

		// Calls come, fail, succeed and are cancelled.
		for i := range 400 {
			id := uuid.UUID{byte(i), byte(i >> 8)}
			switch n := random.IntN(10); {
			case n < 4:
				key := fmt.Sprint(random.IntN(6))
				m.queue.Add(id, key, key, m.now)
				m.open[id] = true
			case n < 8 && len(m.running) > 0:
				m.endTry(random.IntN(len(m.running)), n < 6, time.Duration(random.IntN(2))*time.Minute)
			case n == 8:
				if c := m.queue.Find(uuid.UUID{byte(random.IntN(i + 1))}); c != nil {
					m.queue.Remove(c, m.now)
					delete(m.open, c.ID)
				}
			default:
				m.now += time.Duration(random.IntN(500)) * time.Millisecond
			}
			m.pump()
		}

		// Once the service is sound, only the end of a try or the deadline is needed to go on.
		for len(m.open) > 0 || len(m.running) > 0 {
			at, has := m.queue.Deadline(m.now)
			switch {
			case len(m.running) > 0:
				m.endTry(0, true, 0)
			case has:
				m.now = at
			default:
				t.Fatalf("seed %d: %d calls wait for nothing", seed, len(m.open))
			}
			m.pump()
		}
		if n := m.queue.Counts(); n != (calls.Counts{}) {
			t.Fatalf("seed %d: at the end the queue has %+v", seed, n)
		}
	}
}

func TestGroupThatWasPassedOverIsServedWhenSlotsAreFree(t *testing.T) {
	limits := calls.Limits{Parallel: 4}
	m := &model{t: t, limits: limits, queue: calls.New(limits), open: map[uuid.UUID]bool{}}
	for i, key := range []string{"hangs", "a", "b", "hangs"} {
		m.queue.Add(uuid.UUID{byte(i)}, key, key, 0)
		m.open[uuid.UUID{byte(i)}] = true
	}
	m.pump()
	if len(m.running) != 3 {
		t.Fatalf("got %d tries, want that the last slot stays free", len(m.running))
	}
	m.endTry(2, true, 0)
	m.pump()
	if n := m.queue.Counts(); n.Waiting != 0 || n.Running != 3 {
		t.Errorf("got %+v, want that the second call of the first group runs", n)
	}
}

func TestSuccessesOfOthersCutOnePauseOfACall(t *testing.T) {
	q, down := calls.New(calls.Limits{Parallel: 8}), &errkind.Error{Text: "down"}
	q.Add(uuid.UUID{}, "dead", "dead", 0)
	dead := q.Find(uuid.UUID{})

	// In less than the shortest pause, many other calls succeed at their second try.
	for i := range 100 {
		now := time.Duration(i) * time.Millisecond
		q.Add(uuid.UUID{1, byte(i)}, "other", "other", now)
		for c := q.Next(now); c != nil; c = q.Next(now) {
			switch {
			case c == dead:
				q.Fail(c, down, 0, now)
			case c.Tries == 1:
				q.Fail(c, down, time.Microsecond, now)
			default:
				q.Finish(c)
			}
		}
	}
	if dead.Tries != 2 {
		t.Errorf("got %d tries of the call that always fails, want 2", dead.Tries)
	}
}

func TestFirstTriesAfterAPauseKeepTheRate(t *testing.T) {
	q := calls.New(calls.Limits{Parallel: 2, Rate: 10})
	if first, second := q.Admit(time.Hour), q.Admit(time.Hour); first != 0 || second != 100*time.Millisecond {
		t.Errorf("got waits of %v and %v, want none and 100ms", first, second)
	}
}

func TestRetryGetsItsTurnBehindABacklog(t *testing.T) {
	for name, c := range map[string]struct {
		parallel, groups int
		slow             bool
	}{
		"few slots":       {parallel: 4, groups: 1000},
		"many slots":      {parallel: 64, groups: 1000},
		"one large group": {parallel: 64, groups: 1},
		"long jobs":       {parallel: 4, groups: 1000, slow: true},
	} {
		t.Run(name, func(t *testing.T) {
			limits := calls.Limits{Parallel: c.parallel}
			m := &model{t: t, limits: limits, queue: calls.New(limits), open: map[uuid.UUID]bool{{}: true}}
			failed := m.queue.Add(uuid.UUID{}, "failed", "failed", 0)
			for i := range 1000 {
				id, key := uuid.UUID{1, byte(i), byte(i >> 8)}, fmt.Sprint(i%c.groups)
				m.queue.Add(id, key, key, 0)
				m.open[id] = true
			}
			m.pump()
			m.endTry(0, false, 0)

			// The pause takes at most a second. One try ends in each quarter of that.
			for ; m.now < 2*time.Second; m.now += 250 * time.Millisecond {
				m.pump()
				if c.slow {
					m.queue.Blame(m.running[1], &errkind.Error{Text: "it takes long"})
				}
				m.endTry(0, true, 0)
			}
			if failed.Tries != 2 {
				t.Errorf("got %d tries of the call that has failed, want 2", failed.Tries)
			}
		})
	}
}
