package cluster

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

// Signs keeps the last sign of life of each other instance, which says how that is doing. Members compare
// themselves by these. It is safe for concurrent use.
type Signs struct {
	self string // id of this instance

	mu        sync.Mutex // guards the fields below
	last      map[vnode.Member]sign
	suspicion quickSuspicion
}

// sign is a sign of life, with the time at which it came.
type sign struct {
	wire.Alive
	at       time.Time
	deafFrom time.Time // since when the sender says that it does not hear this instance; zero if it does
}

// fresh reports whether the sender still says this.
func (s sign) fresh() bool { return time.Since(s.at) <= silentFor }

func newSigns(self string) *Signs { return &Signs{self: self, last: map[vnode.Member]sign{}} }

// Heard takes a sign of life.
func (s *Signs) Heard(from vnode.Member, alive wire.Alive) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	before, known := s.last[from]
	if known && before.Quick {
		s.suspicion.silenceEnded(now.Sub(before.at), now)
	}
	if !known { // I8
		maps.DeleteFunc(s.last, func(_ vnode.Member, old sign) bool { return now.Sub(old.at) > rememberFor })
	}
	next := sign{Alive: alive, at: now}
	if alive.Hears != nil && !slices.Contains(alive.Hears, s.self) {
		next.deafFrom = cmp.Or(before.deafFrom, now)
	}
	s.last[from] = next
}

// of returns the last sign of an instance, however old; zero if there is none.
func (s *Signs) of(m vnode.Member) sign {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last[m]
}

// count returns how many of some members have a fresh sign for which a condition holds.
func (s *Signs) count(members []vnode.Member, holds func(sign) bool) (n int) {
	for _, m := range members {
		if last := s.of(m); last.fresh() && holds(last) {
			n++
		}
	}
	return n
}

// slow returns what the instances that call themselves slow say of that, by id.
func (s *Signs) slow() (reasons map[string]string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for m, last := range s.last {
		if last.Slow == "" || !last.fresh() {
			continue
		}
		if reasons == nil {
			reasons = map[string]string{}
		}
		reasons[m.Instance] = last.Slow
	}
	return reasons
}

// quickLimit returns the silence after which a member that sends quick signs counts as unreachable.
func (s *Signs) quickLimit() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.suspicion.limit(time.Now())
}
