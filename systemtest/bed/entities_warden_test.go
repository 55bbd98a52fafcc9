//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// The types of calls, as an operator names them.
const (
	chargeType     = "Order.charge"
	deregisterType = "Account.deregister"
	dispatchType   = "Account.dispatch"
	inquireType    = "Account.inquire"
)

func callTypes() []string {
	return []string{chargeType, deregisterType, dispatchType, inquireType, radioType}
}

// warden watches the tries of one process as they reach their services. They must keep their limits
// and the operator's pauses.
type warden struct {
	p    *process
	bank *bank

	mu     sync.Mutex // guards the fields below
	pauses map[string]knownPause
	live   map[*watchedTry]bool
	term   uint64 // of the last try; the next two fields are of that term
	began  map[string]time.Time
	ended  map[string]*watchedTry // the last try of each call
}

// knownPause is a pause of which a process knows. It holds until the operator begins to resume calls.
type knownPause struct {
	since   time.Time
	resumes int32 // see [bank]
}

type watchedTry struct {
	callType, id, group string

	cut   <-chan struct{} // closed once its context has ended
	term  uint64          // 0 if it is not known
	ended time.Time
	err   error
}

// newWarden returns the warden of a process that is about to open. It knows the pauses in its store.
func newWarden(c *clerk) *warden {
	w := &warden{p: c.p, bank: c.r.bank, pauses: map[string]knownPause{}, live: map[*watchedTry]bool{}}
	resumes := w.bank.resumes.Load()
	rec := newestIn(c.place)
	if rec == nil || c.p.stray {
		return w
	}
	for _, callType := range callTypes() {
		if rec.Steering.Paused(callType) != "" {
			w.pauses[callType] = knownPause{resumes: resumes}
		}
	}
	return w
}

// recordPause records that the status of the process shows a pause.
func (w *warden) recordPause(callType string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.pauses[callType] = knownPause{time.Now(), w.bank.resumes.Load()}
}

// watchedCalls is [entity.Calls] under the eyes of a warden.
func watchedCalls[Q entity.Request[S, R], S, R any](
	w *warden, callType string, call func(context.Context, string, Q) (R, error), limits entity.CallLimits,
) entity.Part {
	limits = w.p.c.spread(limits)
	watched := func(ctx context.Context, id string, request Q) (_ R, err error) {
		x := &watchedTry{callType: callType, id: id, cut: ctx.Done()}
		if named, is := any(request).(dispatch); is {
			x.group = named.Depot
		}
		w.begin(x, limits)
		err = errSink // stays after a panic
		defer func() { w.end(x, err) }()
		return call(ctx, id, request)
	}
	return entity.Calls(watched, limits)
}

// isCut reports whether the context of the try has ended, as it does with its term.
func (x *watchedTry) isCut() bool {
	select {
	case <-x.cut:
		return true
	default:
		return false
	}
}

func (w *warden) begin(x *watchedTry, limits entity.CallLimits) {
	arrived := time.Now()
	if in := w.p.instance(); in != nil {
		x.term = in.Status().Term
	}
	if time.Since(arrived) > 0 {
		x.term = 0 // Status has waited for the end of a suspension, so it tells of a later moment
	}
	if x.isCut() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.p.c.count("tries of calls", 1)
	err := errors.Join(w.checkPause(x), w.checkSlots(x, limits), w.checkPace(x, limits))
	if err != nil {
		w.p.c.trace.failf("%s tries the call %s of %s: %v", w.p.name, x.id, x.callType, err)
	}
	w.live[x] = true
}

// checkPause needs the lock, as do the next two.
func (w *warden) checkPause(x *watchedTry) error {
	pause, known := w.pauses[x.callType]
	resuming := pause.resumes%2 == 1 || pause.resumes != w.bank.resumes.Load()
	if known && !resuming && time.Now().After(pause.since) {
		return errors.New("its type is paused")
	}
	return nil
}

func (w *warden) checkSlots(x *watchedTry, limits entity.CallLimits) error {
	others := slices.DeleteFunc(slices.Collect(maps.Keys(w.live)), func(o *watchedTry) bool {
		return o.callType != x.callType || o.isCut()
	})
	ofGroup := 0
	for _, o := range others {
		if o.id == x.id {
			return errors.New("it has a try already")
		}
		if x.group != "" && o.group == x.group {
			ofGroup++
		}
	}
	if limits.Parallel > 0 && len(others) >= limits.Parallel || limits.PerGroup > 0 && ofGroup >= limits.PerGroup {
		return fmt.Errorf("%d other tries run, %d of its group, with the limits %+v", len(others), ofGroup, limits)
	}
	return nil
}

// checkPace checks what holds only within a term: the rate, a named pause, and no try after an outcome.
func (w *warden) checkPace(x *watchedTry, limits entity.CallLimits) error {
	if x.term == 0 {
		return nil
	}
	if x.term != w.term { // the try may still be of the term before, so it does not count
		w.term = x.term
		w.began = map[string]time.Time{}
		w.ended = map[string]*watchedTry{}
		return nil
	}
	const slack = 10 * time.Millisecond // that a scheduler allows itself
	gap := time.Since(w.began[x.callType])
	w.began[x.callType] = time.Now()
	switch last := w.ended[x.id]; {
	case limits.Rate > 0 && gap < time.Duration(float64(time.Second)/limits.Rate)-slack:
		return fmt.Errorf("the last try began %v ago, with a rate of %v", gap, limits.Rate)
	case last == nil:
	case last.err == nil || errors.Is(last.err, errRefused):
		return fmt.Errorf("it had an outcome %v ago", time.Since(last.ended))
	case errors.Is(last.err, errBusy) && time.Since(last.ended) < busyFor:
		return fmt.Errorf("only %v of its named pause are over", time.Since(last.ended))
	}
	return nil
}

func (w *warden) end(x *watchedTry, err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.live, x)
	if x.term != 0 && x.term == w.term && !x.isCut() {
		x.ended = time.Now()
		x.err = err
		w.ended[x.id] = x
	}
}
