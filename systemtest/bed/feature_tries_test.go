//go:build slow

package bed_test

import (
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/sheaf-go/sheaf"
)

// differingTries lets each try of a turn draw a value that no other has, which goes into its state, its rows, the facts that it sends and its answer.
// Some turns panic after that, once. In the end all of these must be of the same tries.
var differingTries = feature{"differing tries", func(r *pipeline) { r.tries = &tries{panicked: map[string]bool{}, answers: map[uint64]int32{}} }}

// try is the part of a row that no plain program knows.
type try struct {
	Drew  uint64 // by the turn that has emitted the row
	Heard uint64 // by the turn that has sent its fact, or has fed it to the second app
}

// relayed is the row that a relay emits only to show its try.
const relayed = "relayed"

type tries struct {
	count atomic.Uint64

	mu       sync.Mutex // guards the fields below
	panicked map[string]bool
	answers  map[uint64]int32 // what they have drawn, with how often the app had gone back before the newest time that it was answered
}

// newTurn begins a try. If the process has a view, the value also depends on that.
func (j *job) newTurn(t *sheaf.Turn, heard uint64) turn {
	if j.r.tries == nil {
		return turn{Turn: t, job: j}
	}
	var seen holding
	if v := j.view.Load(); v != nil {
		seen, _ = v.Get(watchedKey)
	}
	return turn{t, j, try{j.r.tries.count.Add(1)<<32 | seen.Tally.Sum>>32, heard}}
}

// add adds a fact to the tally of a key, and the try to its sum of tries.
func (t turn) add(s *holding, f fact) {
	s.Tally.add(f)
	s.Drawn += t.try.Drew
}

// mayPanic ends the first try of some turns with a panic, when they have done everything.
func (t turn) mayPanic(s *holding, f fact) {
	all := t.job.r.tries
	if all == nil || s.Drawn == 0 || mix(f.ID, t.job.seed)%41 != 0 || t.job.isHealed() {
		return
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if which := fmt.Sprint(t.job.name, t.key(), f.ID); !all.panicked[which] {
		all.panicked[which] = true
		panic("injected")
	}
}

func (all *tries) answered(drew uint64, returns int32) {
	if all == nil {
		return
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	all.answers[drew] = max(all.answers[drew], returns)
}

// compareTries checks that the rows of an app show the tries that made its states and its answers, and that it has heard of no others.
func (s *stage) compareTries(states map[string]holding) error {
	all, sealed, sums := s.r.tries, map[uint64]bool{0: true}, map[string]uint64{}
	if all == nil {
		return nil
	}
	for _, message := range s.r.first.rows.values() {
		sealed[message.Try.Drew] = true
	}
	for _, message := range s.rows.values() {
		if sums[message.Key] += message.Try.Drew; !sealed[message.Try.Heard] {
			return fmt.Errorf("the fact of row %+v comes from a try without a row", message)
		}
	}
	for key, h := range states {
		if h.Drawn != sums[key] {
			return fmt.Errorf("the tries of key %s add up to %d, and those of its rows to %d", key, h.Drawn, sums[key])
		}
	}
	for drew, returns := range all.answers {
		if returns == s.r.first.returns.Load() && !sealed[drew] {
			return fmt.Errorf("an answer comes from try %d, which has no row", drew)
		}
	}
	if s.isFirst() {
		s.count("tries without a row", int(all.count.Load())-len(sealed))
	}
	return nil
}
