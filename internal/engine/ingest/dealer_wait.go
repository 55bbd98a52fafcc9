package ingest

import (
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/internal/engine/local"
)

// reportWait shows in the status if sources wait for events in flight, and warns if that lasts.
func (d *dealer) reportWait(hasCredit bool) {
	stalled := hasCredit && d.isStalled()
	d.stalled.Store(stalled)
	if hasCredit && !stalled {
		if d.starved != nil {
			d.starved.End()
			d.starved = nil
		}
		return
	}
	if d.starved == nil {
		doing := "send events of " + namesOf(d.sources)
		d.starved = new(d.process.Problems().LongWait(api.ProblemWaiting, doing))
	}
	d.starved.GoesOn(func() string {
		if stalled {
			return d.awaitedEvents()
		}
		return "the credit" + d.routing.ToDest(int(d.out.spent[0]))
	})
}

// isStalled reports whether a full window has kept the sources waiting for more than a moment.
// Under full load it is full most of the time, but events still flow.
func (d *dealer) isStalled() bool {
	return len(d.ready) > 0 && d.now.Sub(d.took) >= local.RepeatAfter &&
		(d.out.window.isFull() || d.out.here.Load() >= int64(d.states.Window()))
}

// awaitedEvents names what a stalled dealer waits for, in any goroutine.
func (d *dealer) awaitedEvents() string {
	return "the events in flight" + d.routing.ToDest(d.credit.fullestDest())
}
