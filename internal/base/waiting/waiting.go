// Package waiting lets code deep inside a call say what it waits for, so that a status can show that while the call has not returned.
package waiting

import (
	"context"
	"slices"
	"sync"
	"time"
)

// refresh is the time between two reports of a wait that continues.
const refresh = time.Second

type watcherKey struct{}

// watcher holds the waits under one context.
type watcher struct {
	after  time.Duration
	report func(why error)

	mu       sync.Mutex // guards the fields below, and is held during report
	open     []*wait    // oldest first
	timer    *time.Timer
	reported bool
}

type wait struct {
	why   error
	began time.Time
}

// Watch returns a context whose waits are reported once they have lasted for some time, and then every second. The report names the wait
// that began last, which is the innermost. When all waits have ended, report is called with nil.
func Watch(ctx context.Context, after time.Duration, report func(why error)) context.Context {
	return context.WithValue(ctx, watcherKey{}, &watcher{after: after, report: report})
}

// For records that the caller waits, until it calls end. The error says for what, and what an operator
// can do. Waits may nest and overlap. Without [Watch] it does nothing.
func For(ctx context.Context, why error) (end func()) {
	w, watched := ctx.Value(watcherKey{}).(*watcher)
	if !watched {
		return func() {}
	}
	x := &wait{why, time.Now()}
	w.mu.Lock()
	defer w.mu.Unlock()
	switch w.open = append(w.open, x); {
	case w.timer == nil:
		w.timer = time.AfterFunc(w.after, w.look)
	case len(w.open) == 1:
		w.timer.Reset(w.after)
	}
	return func() { w.end(x) }
}

func (w *watcher) look() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.open) == 0 {
		return
	}
	if left := w.after - time.Since(w.open[0].began); left > 0 {
		w.clear()
		w.timer.Reset(left)
		return
	}
	w.reported = true
	w.report(w.open[len(w.open)-1].why)
	w.timer.Reset(refresh)
}

func (w *watcher) end(x *wait) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open = slices.DeleteFunc(w.open, func(y *wait) bool { return y == x }); len(w.open) == 0 {
		w.timer.Stop()
		w.clear()
	}
}

func (w *watcher) clear() {
	if w.reported {
		w.reported = false
		w.report(nil)
	}
}
