//go:build slow

package entity_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/record/steer"
)

// stallReads lets 100 calls begin at a rate of ten a second. After the first second, a turn keeps
// their vnode from answering for ten more, so further tries wait for their requests.
func (b *branch) stallReads(s *hosts) {
	b.vnodes = 1
	app := s.app(entity.CallLimits{Rate: 10})
	app.DeadLetter = new(letters).take // or that turn would be tried again
	b.open(app)
	b.deliverAll(100, deliver{})
	pass(time.Second)
	_, err := b.sender.Send(b.t.Context(), entity.Telling("slow", Step{Bug: hangOf(b.t)}))
	must(b.t, err)
	pass(3 * time.Second)
}

func TestRateHoldsAfterReadsHaveStalled(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := new(hosts)
		b.stallReads(s)
		pass(19 * time.Second)
		want(t, "the outcomes", b.outcomes(), 100)
		tries := s.all()
		for i := 1; i < len(tries); i++ {
			if gap := tries[i].at.Sub(tries[i-1].at); gap < 90*time.Millisecond {
				t.Fatalf("try %d reaches the service %v after the one before", i, gap)
			}
		}
	})
}

func TestPauseStopsTriesThatWaitForTheirRequests(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		s := new(hosts)
		b.stallReads(s)
		operator{b}.pause(steer.AllTypes)
		pass(obeyTime)
		want(t, "the calls are paused", b.hooks().Paused, true)
		before := len(s.all())
		pass(time.Minute)
		want(t, "the tries during the pause", len(s.all())-before, 0)

		// Those tries have not counted.
		operator{b}.resume(steer.AllTypes)
		pass(obeyTime + 10*time.Second)
		want(t, "outcomes, tries, problems", fmt.Sprint(b.outcomes(), len(s.all()), b.problems()), "100 100")
		for _, x := range s.all() {
			want(t, "the number of a try", x.number, 1)
		}
	})
}
