package vnode

import "github.com/sheaf-go/sheaf/internal/entities/queues"

// Outage is a time in which an app has sealed nothing, although it had work. The zero value is none.
type Outage struct {
	Epoch Epoch  // its seal has ended the outage, and has kept the time of the one before
	From  Millis // that time
	Until Millis // by the machine's clock
}

// followsOutage reports whether the newest seal has ended an outage.
func (w *View) followsOutage() bool { return w.Outage.Epoch == w.Epoch && w.Epoch != 0 }

// Concerns reports whether a vnode with its first wake-up at some time has work with this view.
func (w *View) Concerns(wakeAt Millis) bool {
	if w.followsOutage() {
		return wakeAt <= w.Clock+queues.Reach
	}
	return wakeAt <= w.Clock
}
