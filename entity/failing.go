package entity

import (
	"fmt"
	"sync"
	"time"

	"github.com/sheaf-go/sheaf/actors/api"
)

// forgetAfter is the time after which a command without a new notice waits no longer, or another
// member coordinates.
const forgetAfter = 2 * longestPause

// maxFailing is the number of commands that one problem counts at most.
const maxFailing = 1 << 16

// failing shows a problem while any command waits, and for some time after one was rejected.
type failing struct {
	note func(kind api.ProblemKind, doing string, err error)

	mu       sync.Mutex // guards the fields below
	commands map[string]*failingCommand
	problems map[subject]*problem
}

type failingCommand struct {
	of     *problem
	err    error
	forget *time.Timer
}

// subject names a problem.
type subject struct {
	kind  api.ProblemKind
	doing string
}

// problem holds the commands of one subject.
type problem struct {
	subject
	commands map[*failingCommand]struct{}
	shown    *failingCommand
}

func newFailing(note func(api.ProblemKind, string, error)) *failing {
	return &failing{note: note, commands: map[string]*failingCommand{}, problems: map[subject]*problem{}}
}

// failed notes a failure, and forgets it after some time unless it is repeated.
func (f *failing) failed(of subject, id string, err error, shown time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.commands[id]
	if c == nil {
		if f.commands == nil || f.problems[of] != nil && len(f.problems[of].commands) >= maxFailing {
			return
		}
		if f.problems[of] == nil {
			f.problems[of] = &problem{subject: of, commands: map[*failingCommand]struct{}{}}
		}
		c = &failingCommand{of: f.problems[of], forget: time.AfterFunc(shown, func() { f.fine(id) })}
		f.commands[id], c.of.commands[c] = c, struct{}{}
	}
	c.err = err
	c.forget.Reset(shown)
	f.show(c)
}

func (f *failing) show(c *failingCommand) {
	err := c.err
	c.of.shown = c
	if len(c.of.commands) > 1 {
		err = fmt.Errorf("one of about %d: %w", len(c.of.commands), err)
	}
	f.note(c.of.kind, c.of.doing, err)
}

func (f *failing) fine(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.commands[id]
	if c == nil {
		return
	}
	c.forget.Stop()
	delete(f.commands, id)
	delete(c.of.commands, c)
	if c.of.shown != c {
		return
	}
	for other := range c.of.commands {
		f.show(other)
		return
	}
	f.note(c.of.kind, c.of.doing, nil)
}

// close stops the timers.
func (f *failing) close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, c := range f.commands {
		c.forget.Stop()
	}
	f.commands = nil
}
