package entity

import (
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
)

// forgetAfter is the time after which a call without a new notice has ended elsewhere, or another member coordinates.
const forgetAfter = 2 * longestPause

// failing shows a problem for each type of call while any call of that type fails. So calls that succeed do not hide one that never does.
type failing struct {
	note func(kind api.ProblemKind, doing string, err error)

	mu       sync.Mutex // guards the fields below
	calls    map[string]*failingCall
	problems map[subject]*problem
}

type failingCall struct {
	of     *problem
	err    error
	forget *time.Timer
}

// subject names a problem.
type subject struct {
	kind  api.ProblemKind
	doing string
}

// problem holds the failing calls of one type.
type problem struct {
	subject
	calls map[*failingCall]struct{}
	shown *failingCall
}

func newFailing(note func(api.ProblemKind, string, error)) *failing {
	return &failing{note: note, calls: map[string]*failingCall{}, problems: map[subject]*problem{}}
}

// failed notes a failure, and forgets it after some time unless it is repeated.
func (f *failing) failed(of subject, id string, err error, shown time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.calls[id]
	if c == nil {
		if f.calls == nil || f.problems[of] != nil && len(f.problems[of].calls) >= maxCalls {
			return
		}
		if f.problems[of] == nil {
			f.problems[of] = &problem{subject: of, calls: map[*failingCall]struct{}{}}
		}
		c = &failingCall{of: f.problems[of], forget: time.AfterFunc(shown, func() { f.fine(id) })}
		f.calls[id], c.of.calls[c] = c, struct{}{}
	}
	c.err = err
	c.forget.Reset(shown)
	f.show(c)
}

func (f *failing) show(c *failingCall) {
	err := c.err
	if c.of.shown = c; len(c.of.calls) > 1 {
		err = fmt.Errorf("one of about %d: %w", len(c.of.calls), err)
	}
	f.note(c.of.kind, c.of.doing, err)
}

// lasts notes that a call is still pending.
func (f *failing) lasts(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if c := f.calls[id]; c != nil {
		c.forget.Reset(forgetAfter)
	}
}

func (f *failing) fine(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.calls[id]
	if c == nil {
		return
	}
	c.forget.Stop()
	delete(f.calls, id)
	if delete(c.of.calls, c); c.of.shown != c {
		return
	}
	for other := range c.of.calls {
		f.show(other)
		return
	}
	f.note(c.of.kind, c.of.doing, nil)
}

// close stops the timers.
func (f *failing) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.calls {
		c.forget.Stop()
	}
	f.calls = nil
}
