package cluster

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/engine/local"
	"github.com/sheaf-go/sheaf/internal/engine/wire"
	"github.com/sheaf-go/sheaf/vnode"
)

// SealWait is the wait of one call for a seal. The caller loops until it has what it needs:
//
//  1. It gives up if [SealWait.Stalled] says that no epoch can come.
//  2. It asks for an epoch. It must ask again, since the request may be lost, and the epoch that it
//     brings may have begun too early. But each request costs an epoch, so it picks one of the
//     methods that say when the next is due.
//  3. It waits for news, at most for [local.RepeatAfter].
//
// Only one goroutine may use it.
type SealWait struct {
	link    *Link
	began   time.Time
	askedAt time.Time   // of the last request; zero before the first
	after   vnode.Epoch // the newest sealed epoch at the last request of HurryAfter
}

// WaitForSeal begins a wait.
func (c *Link) WaitForSeal() SealWait { return SealWait{link: c, began: time.Now()} }

// Stalled returns an error if the call has waited long, and epochs wait for a source that nobody reads.
func (w *SealWait) Stalled() error { return w.link.process.JournalWriter().Stalled(w.began) }

// Hurry asks for an epoch now.
func (w *SealWait) Hurry() {
	w.askedAt = time.Now()
	w.link.Tell(wire.Hurry{})
}

// AlreadyAsked records that another has asked for an epoch when the wait began.
func (w *SealWait) AlreadyAsked() { w.askedAt = w.began }

// HurryEvery asks for an epoch, unless the last request is younger than a pause.
func (w *SealWait) HurryEvery(pause time.Duration) {
	if time.Since(w.askedAt) > pause {
		w.Hurry()
	}
}

// HurryAfter asks once for the epoch after the newest sealed one. It reports whether it has asked.
func (w *SealWait) HurryAfter(sealed vnode.Epoch) (asked bool) {
	if !w.askedAt.IsZero() && sealed <= w.after {
		return false
	}
	w.after = sealed
	w.Hurry()
	return true
}

// Await waits until a condition holds, or it is time to ask again. It returns an error only if ctx
// or the instance has ended.
func (w *SealWait) Await(ctx context.Context, holds func() bool) error {
	soon, cancel := context.WithTimeout(ctx, local.RepeatAfter)
	defer cancel()
	process := w.link.process
	err := process.Await(soon, holds)
	if ctx.Err() == nil && process.Err() == nil {
		return nil
	}
	return err
}
