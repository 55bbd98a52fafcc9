//go:build slow

package bed_test

import (
	"testing"
	"time"
)

// TestShortOutageLetsNoTimerWin fills the store for a few seconds, while payments sleep on their way to passes whose
// deadlines are near. Sometimes the store returns for a moment, and is then out again.
func TestShortOutageLetsNoTimerWin(t *testing.T) {
	campaignOf(t, 6, func(w *world) {
		th := newTheatre(w, drawShortEvening(w.plan), "troubled")
		th.base.Epoch = 300 * time.Millisecond
		for n, p := range th.play(th.haveShortOutages) {
			if n > 0 && p.Status != passPaid {
				w.failf("the paid pass %d is %s", n, p.Status)
			}
		}
		w.end()
		th.running.Wait()
		th.visitors.Wait()
	})
}

// drawShortEvening gives each payment more than two seconds to spare.
func drawShortEvening(d *dice) *evening {
	e := &evening{size: 1 + d.draw(3)}
	for n := range passes {
		e.lasts[n] = 7 * time.Second
		if n == 0 {
			continue // the first is never paid
		}
		route := []boothVisit{{Booth: "booth of " + passID(n), Sleep: 2 * time.Second}}
		payment := passPayment{Pass: passID(n), Route: route}
		e.payments = append(e.payments, timedPayment{time.Second + time.Duration(n)*100*time.Millisecond, payment})
	}
	return e
}

func (th *theatre) haveShortOutages() {
	<-time.After(time.Until(th.began.Add(2 * time.Second)))
	for range 1 + th.plan.draw(2) {
		lasts := 5*time.Second + time.Duration(th.plan.draw(6000))*time.Millisecond
		th.tracef("OUTAGE of the store, for %v", lasts)
		mend := th.fillStore()
		<-time.After(lasts)
		mend()
		th.plan.pause(th.over, time.Second)
	}
}
