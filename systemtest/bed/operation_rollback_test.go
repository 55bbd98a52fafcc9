//go:build slow

package bed_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
)

// pin pins all apps, the reader of a feed first.
var pin = operation{"pin", func(s *stage) { s.r.pinAll() }}

// rollback rolls one app back to one of its pins.
var rollback = operation{"rollback", func(s *stage) {
	isPin := func(p savepoint) bool { return p.archive == nil }
	if s.r.mendFeed(); len(s.wayBack(isPin)) == 0 {
		s.r.pinAll()
		s.r.advance()
	}
	if !s.failed() {
		s.goBack(oneOf(s.plan, s.wayBack(isPin)...))
		s.r.used("rollback")
	}
}}

// rescale gives one app another number of vnodes.
var rescale = operation{"rescale", func(s *stage) {
	s.awaitEpoch()
	s.stop()
	if done := s.rewrite("rescale", lifecycle.RewriteOptions{Capacity: 3 + s.plan.draw(10)}); !s.failed() {
		s.resume(done)
		s.r.used("rescale")
	}
}}

func (r *pipeline) pinAll() {
	r.mendFeed()
	for _, s := range slices.Backward(r.stages()) {
		var rec *ledger.Record
		name := s.pin()
		r.attend("the store shows the pin", func() bool { rec = s.inspect(lifecycle.Moment{Pin: name}); return rec != nil })
		if !r.failed() {
			s.points = append(s.points, savepoint{pin: name, epoch: rec.Epoch, feed: s.feedIn(rec)})
		}
	}
	r.used("pin")
}

// pin lets the program make a pin, and returns its name.
func (s *stage) pin() string {
	name := fmt.Sprint("pin-", s.plan.draw(1<<30))
	s.awaitEpoch()
	s.throughAMember("a pin is made", func(ctx context.Context, j *job) error {
		if _, err := j.p.instance().Pin(ctx, name); !errors.Is(err, sheaf.ErrPinTaken) {
			return err
		}
		return nil // an earlier try has made it
	})
	return name
}

// rewrite runs a rollback or a rescale on an app that is stopped, and does what the command asks for if it refuses.
func (s *stage) rewrite(tool string, options lifecycle.RewriteOptions) (done lifecycle.Outcome) {
	for try := 0; !s.failed(); try++ {
		err := s.inStore(func(ctx context.Context, store *lifecycle.Store) (err error) {
			done, err = lifecycle.Rewrite(ctx, store, tool, options)
			return err
		})
		if err == nil {
			break
		}
		s.tracef("ADVICE %v", err)
		s.count("refused rewrites", 1)
		if try == 1 {
			s.mend()
		}
		switch waits := errors.Is(err, lifecycle.ErrWaiting); {
		case try == 6:
			s.failf("the advice of %s has no end: %v", tool, err)
		case errors.Is(err, backend.ErrJournal):
			s.sealJournal()
		case errors.Is(err, lifecycle.ErrRunning): // the late write of a process that has crashed
		case waits && strings.Contains(err.Error(), "let the program run until the sink has them, and close it"):
			s.startAll()
			s.r.attend("the sinks have all that is sealed", s.delivered)
			s.stopAll((*process).terminate)
		case waits && strings.Contains(err.Error(), "let the app that follows this feed run until Instance.Settle returns, and close it"):
			s.r.second.startAll()
			s.r.mendFeed()
			s.r.second.stopAll((*process).terminate)
			s.r.second.startAll()
		default:
			s.failf("%s: %v", tool, err)
		}
	}
	return done
}

// delivered reports whether the status of a coordinator says that no message waits for a sink.
func (s *stage) delivered() bool {
	return s.whole() && slices.ContainsFunc(s.opened(), func(p *process) bool {
		st := p.instance().Status()
		for _, o := range st.Outputs {
			if o.Name != passedOn.Name() && o.Epoch < st.Epoch {
				return false
			}
		}
		return st.Coordinator == st.Member
	})
}
