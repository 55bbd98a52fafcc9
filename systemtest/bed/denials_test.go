//go:build slow

package bed_test

import (
	"errors"
	"fmt"
	"strings"

	"github.com/sheaf-go/sheaf"
)

// denies reports whether an error says that its request never counts.
func denies(err error) bool { return err != nil && !errors.Is(err, sheaf.ErrMayCount) }

// told records what a call has returned for a request, and returns that.
func (w *world) told(request string, err error) error {
	switch {
	case denies(err):
		w.count("errors that deny a request", 1)
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.denied == nil {
			w.denied = map[string]error{}
		}
		w.denied[request] = err
	case err != nil:
		w.count("errors of requests that may count", 1)
	}
	return err
}

// checkCounted checks that no caller was told that a request which has counted never would (I16).
func (w *world) checkCounted(request string) {
	w.mu.Lock()
	err := w.denied[request]
	w.mu.Unlock()
	if err != nil {
		w.failf("%s counts, but its caller got an error that is not ErrMayCount: %v", request, err)
	}
}

// checkTaken is [world.checkCounted] for the n-th question to a producer, which was denied. It leaves
// no trace in a state: it counts if the producer has taken it, unless its update refuses it.
func (w *world) checkTaken(st sheaf.Status, producer string, n uint64, err error) {
	request := fmt.Sprintf("question %d of %s", n, producer)
	_, refused := errors.AsType[*sheaf.RefusedError](err)
	for _, p := range st.Producers {
		if p.Name == producer && p.Sent == n && !refused {
			w.failf("%s was taken, but its caller got an error that is not ErrMayCount: %v", request, err)
		}
	}
}

// sealing checks the error of a call that waits until earlier events are sealed, and returns it.
// Those events may count all the same.
func (w *world) sealing(err error) error {
	if denies(err) {
		w.failf("a flush or a close has an error that is not ErrMayCount: %v", err)
	}
	return err
}

// request names the event among all of its schedule.
func (e event) request() string {
	origin, _, _ := strings.Cut(e.Key, "/")
	return fmt.Sprintf("event %d of %s", e.N, origin)
}

// request names the fact among all of its schedule.
func (f fact) request() string { return fmt.Sprint("fact ", f.ID) }

// checkDenials checks that no fact which the apps of a pipeline must hold in the end was denied.
func (r *pipeline) checkDenials() {
	for _, f := range r.extra {
		r.checkCounted(f.request())
	}
	for _, l := range r.logs {
		for _, f := range l.facts {
			r.checkCounted(f.request())
		}
	}
}
