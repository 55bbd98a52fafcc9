package ingest

import (
	"testing"
	"testing/synctest"
	"time"
)

// runDelayed sends whole windows beside callers for some time. Each is back after a delay.
func runDelayed(w *window, delay, lasts time.Duration) {
	for began := time.Now(); time.Since(began) < lasts; {
		w.adjust(true, time.Now())
		events := w.events
		w.recordIfFull(events)
		sent := w.send(events)
		<-time.After(delay)
		w.finish(sent, events)
	}
}

func TestWindowGrowsOnASlowNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &window{events: firstWindow}
		runDelayed(w, 200*time.Millisecond, 5*time.Second)
		if w.events < firstWindow || w.allowed != 400*time.Millisecond {
			t.Errorf("got %d events for %v, want many for 400ms", w.events, w.allowed)
		}
	})
}

func TestPassingQueuesOfOthersAreNoSlowNetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &window{events: leastWindow}
		for range 5 {
			runDelayed(w, 100*time.Millisecond, backAtLeisure)
			runDelayed(w, backForCallers, backForCallers)
		}
		if w.allowed != backForCallers {
			t.Errorf("batches get %v, want %v", w.allowed, backForCallers)
		}
	})
}

func TestPatienceFollowsTheQuickestLateRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &window{events: leastWindow}
		runDelayed(w, 5*time.Second, time.Second) // an outage
		runDelayed(w, 80*time.Millisecond, 2*time.Second)
		if w.allowed != 160*time.Millisecond {
			t.Errorf("batches get %v, want 160ms", w.allowed)
		}
	})
}

func TestDealersEndTheirPatienceTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		end := time.Now().Add(patiencePeriod) // virtual time begins at midnight
		for dealer := range 3 {
			w := &window{events: leastWindow}
			runDelayed(w, 200*time.Millisecond, 5*time.Second)
			if w.patience.at(end.Add(-time.Millisecond)) == 0 || w.patience.at(end) != 0 {
				t.Errorf("dealer %d is patient until %v, want %v", dealer, w.patience.until, end)
			}
		}
	})
}
