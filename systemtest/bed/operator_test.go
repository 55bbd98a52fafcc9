//go:build slow

package bed_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/parcel"
)

// The operator of a pipeline is the goroutine of its schedule. It acts on what commands print, and on the errors in the status and the log.

// savepoint is a pin or a backup, with what the commands print about it.
type savepoint struct {
	pin     string
	archive backend.Objects // nil for a pin
	number  uint64
	cut     lifecycle.Cut // names it instead of the pin or the number
	atStart bool          // the program restores it by itself
	epoch   sheaf.Epoch
	feed    uint64 // of the first app, the last position of the feed; of the second, its cut of the feed
}

// command runs a command on the store. Some runs are killed, and the command is then run again.
func (s *stage) command(do func(ctx context.Context, store backend.Objects) error) error {
	if s.plan.draw(4) == 0 {
		store := backendtest.NewFaults(s.slow(s.place), s.seed)
		kill := store.Add(backendtest.Rule{Crash: true, Skip: s.plan.draw(40), After: s.plan.draw(2) == 0})
		err := do(context.Background(), store)
		select {
		case <-kill.Arrived():
			s.tracef("the command is killed")
			s.count("killed commands", 1)
		default:
			return err
		}
	}
	return do(context.Background(), s.slow(s.place))
}

// inStore is [stage.command] for a command that needs an existing store.
func (s *stage) inStore(do func(ctx context.Context, store *lifecycle.Store) error) error {
	return s.command(func(ctx context.Context, objects backend.Objects) error {
		store, err := lifecycle.Open(ctx, objects)
		if err != nil {
			return err
		}
		store.Journal = s.local.reader()
		return do(ctx, store)
	})
}

// inspect returns the record of a moment, of which sheaf inspect prints everything that the operator uses; nil if the store has none.
func (s *stage) inspect(m lifecycle.Moment) *ledger.Record {
	ctx := context.Background()
	store, err := lifecycle.Open(ctx, s.place)
	if err != nil {
		return nil
	}
	rec, _ := store.At(ctx, m)
	return rec
}

// feedIn returns the position of the feed in a record.
func (s *stage) feedIn(rec *ledger.Record) uint64 {
	if s.isFirst() {
		return parcel.Emitted(rec, passedOn.Name())
	}
	cut, _ := rec.CutOf(feedSource)
	return cut.At
}

// awaitEpoch waits until the store has an epoch.
func (s *stage) awaitEpoch() {
	since := time.Now()
	s.r.attend("an epoch is sealed", func() bool {
		rec := s.inspect(lifecycle.Moment{})
		hasEpoch := rec != nil && rec.Epoch > 0

		// The facts so far may have brought no message to the feed, and an idle reader seals nothing.
		if !hasEpoch && s == s.r.second && time.Since(since) > 5*time.Second {
			s.r.change(func() { s.r.released = min(s.r.released+10, 100) })
			since = time.Now()
		}
		return hasEpoch
	})
}

// throughAMember calls a function with one member after another, until it succeeds. Each call has more time: on a slow store, Settle needs over a second.
func (s *stage) throughAMember(what string, do func(context.Context, *job) error) {
	limit := time.Second
	s.r.attend(what, func() bool {
		all := s.opened()
		if len(all) == 0 {
			return false
		}
		p := oneOf(s.chance, all...)
		ctx, cancel := context.WithTimeout(p.ctx, limit)
		defer cancel()
		limit += 100 * time.Millisecond
		err := do(ctx, jobOf(p))
		if err != nil {
			p.tracef("%s: %v", what, err)
		}
		return err == nil
	})
}

// stop stops all members, mostly by plan.
func (s *stage) stop() {
	s.tracef("STOP %s", s.name)
	s.stopAll(oneOf(s.plan, (*process).terminate, (*process).terminate, (*process).crash))
}

// replaceStore replaces the files of an app that is stopped. The app that follows it is stopped meanwhile.
func (s *stage) replaceStore(files backend.Objects) {
	if reader := s.r.second; s.feeds() && !reader.stopped { // only the operator writes that field
		reader.stop()
		defer reader.startAll()
	}
	s.place.replace(files)
	if s.bucket != nil {
		s.bucket.mayRefuse.Store(true)
	}
}

// complaints returns the errors of a type in the statuses and logs of the members.
func complaints[E error](s *stage) (all []E) {
	for _, p := range s.opened() {
		problems := p.instance().Status().Problems
		if refusal := jobOf(p).refusal.Load(); refusal != nil {
			problems = append(problems, sheaf.Problem{Err: *refusal})
		}
		for _, problem := range problems {
			if err, is := errors.AsType[E](problem.Err); is {
				all = append(all, err)
			}
		}
	}
	return all
}

// attend is [world.await] for the operator, who meanwhile sets the sinks back as their errors say.
func (r *pipeline) attend(what string, holds func() bool) {
	r.await(what, func() bool {
		for _, s := range r.stages() {
			for _, err := range complaints[*sheaf.PositionError](s) {
				s.followPositionError(err)
			}
		}
		return holds()
	})
}

// table is what an operator can do with a [database].
type table interface {
	position() sheaf.MessagePosition
	hides(after sheaf.Epoch) bool
	setBack(to sheaf.MessagePosition, deletes func(sheaf.MessagePosition) bool)
}

func (s *stage) tableOf(output string) table {
	if output == refusals.Name() {
		return s.r.bank.letters
	}
	return map[string]table{rows.Name(): s.rows, letters.Name(): s.letters}[output]
}

func (s *stage) followPositionError(err *sheaf.PositionError) {
	sink := s.tableOf(err.Output)
	if sink.position() != err.Stored {
		return // the error is out of date
	}
	s.tracef("ADVICE %v", err)
	s.count("sinks set back by their errors", 1)
	switch known := err.Known; {
	case s.returns.Load() == 0 || strings.Contains(err.Error(), "resend-output"):
		s.failf("the sink has lost nothing and belongs to this store, but: %v", err)
	case err.Undone || err.Holds > 0:
		sink.setBack(known, func(p sheaf.MessagePosition) bool { return p.Epoch > err.Holds })
	default:
		sink.setBack(known, func(p sheaf.MessagePosition) bool {
			return p.Epoch > known.Epoch || p.Epoch == known.Epoch && p.N > known.N
		})
	}
}

// goBack stops the members, takes the app back to a point, and starts it. The sinks are set back as the command prints it, or later as their
// errors do.
func (s *stage) goBack(to savepoint) {
	defer s.strandReader()()
	s.stop()
	s.tracef("BACK %s to %+v", s.name, to)
	var done lifecycle.Outcome
	pauses := s.drawPause() && !to.atStart
	switch {
	case to.atStart:
		done = s.emptyDisk(to)
	case to.archive != nil:
		done = s.restore(to, pauses)
	default:
		from := lifecycle.Moment{Pin: to.pin, Cut: to.cut}
		done = s.rewrite("rollback", lifecycle.RewriteOptions{From: from, PauseCalls: pauses})
	}
	if pauses {
		s.checkPaused(s.place)
	}
	if s.failed() {
		return
	}
	s.r.change(func() { s.returns.Add(1) })
	s.points = slices.DeleteFunc(s.points, func(p savepoint) bool { return p.epoch > done.From || to.archive != nil && p.archive == nil })
	if s == s.r.second && s.bucket != nil && to.archive != nil {
		s.points = nil // Output.ToFeed: its continuous backup ends the keeping of messages for the others
	}
	for _, step := range done.Sinks {
		if sink := s.tableOf(step.Output); sink == nil {
			s.failf("the command prints a step for a sink that the program does not have: %+v", step)
		} else if sink.hides(done.From) || sink.position().Epoch > done.From && s.plan.draw(2) == 0 {
			position, err := sheaf.ParseMessagePosition(step.Position)
			if err != nil {
				s.failf("the command prints %+v: %v", step, err)
			}
			s.tracef("ADVICE %+v", step)
			s.count("sinks set back as printed", 1)
			sink.setBack(position, func(p sheaf.MessagePosition) bool { return p.Epoch > step.DeleteAbove })
		}
	}
	s.resume(done)
}

// resume starts the members with the number of vnodes that a command has printed.
func (s *stage) resume(done lifecycle.Outcome) {
	s.mu.Lock()
	s.vnodes = done.Vnodes
	s.mu.Unlock()
	s.startAll()
}

// wayBack returns the points of some sort to which the app can go back. If it has a reader, that needs a point too which is not later.
func (s *stage) wayBack(sort func(savepoint) bool) []savepoint {
	return slices.DeleteFunc(slices.Clone(s.points), func(p savepoint) bool {
		return !sort(p) || s.feeds() && !slices.ContainsFunc(s.r.second.points, func(q savepoint) bool { return q.feed <= p.feed })
	})
}

// mendFeed waits until Settle of the second app returns, and follows the advice of the feed's errors.
func (r *pipeline) mendFeed() {
	if r.second == nil {
		return
	}
	r.first.awaitEpoch()
	for round := 0; !r.failed(); round++ {
		var stopped *sheaf.FeedError
		r.second.throughAMember("the second app settles, or says why not", func(ctx context.Context, j *job) (err error) {
			for _, stopped = range complaints[*sheaf.FeedError](r.second) {
				if !strings.HasSuffix(stopped.Reason, "start that app first") { // that one is starting
					return nil
				}
			}
			r.restartReaderOfUndoneMessages()
			if err = j.settle(ctx); !errors.As(err, &stopped) {
				stopped = nil
				return err
			}
			return nil
		})
		switch {
		case stopped == nil:
			return
		case round == 6:
			r.failf("the advice of the feed has no end: %v", stopped)
		default:
			r.followFeedError(stopped)
		}
	}
}

// restartReaderOfUndoneMessages follows the advice of a process that has read messages of the
// feed and not sealed them, before the first app went back.
func (r *pipeline) restartReaderOfUndoneMessages() {
	for _, p := range r.second.opened() {
		for _, problem := range p.instance().Status().Problems {
			changed, is := errors.AsType[*sheaf.ChangedLogError](problem.Err)
			if !is {
				continue
			}
			if changed.Sealed || r.first.returns.Load() == 0 {
				r.failf("the feed has lost messages without a reason: %v", changed)
				return
			}
			r.tracef("ADVICE %v", changed)
			p.terminate() // it is started again
			return
		}
	}
}

// followFeedError takes the second app back with rollback --cut, or with restore --cut if that command says so.
func (r *pipeline) followFeedError(err *sheaf.FeedError) {
	r.tracef("ADVICE %v", err)
	r.count("feeds mended", 1)
	if !err.Undone || r.first.returns.Load() == 0 {
		r.failf("the feed has no way back to exact results: %v", err)
		return
	}
	s, to := r.second, savepoint{cut: lifecycle.Cut{Source: err.Source, At: err.Holds}}
	s.stop()
	if s.inspect(lifecycle.Moment{Cut: to.cut}) == nil {
		var fitting savepoint
		for _, p := range s.points {
			if p.archive != nil && p.feed <= err.Holds {
				fitting = p
			}
		}
		to.archive = fitting.archive
		if fitting.archive != nil && s.hasUndoneNewestIn(fitting.archive) {
			to = fitting // Output.ToFeed: with --cut, that location is no longer safe to restore from
		}
	}
	s.goBack(to)
}

// hasUndoneNewestIn reports whether the app has gone back behind the newest backup of a location. The
// sinks then lack messages of that backup, and nothing in the location says so.
func (s *stage) hasUndoneNewestIn(archive backend.Objects) bool {
	all, err := lifecycle.Points(context.Background(), archive)
	if err != nil {
		s.failf("list the backups of %s: %v", s.name, err)
		return false
	}
	isNewest := func(p savepoint) bool { return p.archive == archive && p.number == all[len(all)-1].Number }
	return !slices.ContainsFunc(s.points, isNewest)
}
