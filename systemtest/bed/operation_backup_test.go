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
)

// backup backs all apps up while they run, the reader of a feed first.
var backup = operation{"backup", func(s *stage) { s.r.backUpAll() }}

// restore empties the store of one app, or of all, and restores one of its backups.
var restore = operation{"restore", func(s *stage) {
	to := s.someBackup()
	if s.failed() {
		return
	}
	if reader := s.r.second; s.feeds() && s.plan.draw(2) == 0 {
		if own := reader.wayBack(func(p savepoint) bool { return p.archive != nil && p.feed <= to.feed }); len(own) > 0 {
			reader.stop()
			defer reader.goBack(oneOf(s.plan, own...))
		}
	}
	s.goBack(to)
	s.r.used("restore")
}}

// someBackup returns a backup to which the app can go back. If there is none, it makes one and lets some time pass.
func (s *stage) someBackup() savepoint {
	isBackup := func(p savepoint) bool { return p.archive != nil }
	if s.r.mendFeed(); len(s.wayBack(isBackup)) == 0 {
		s.r.backUpAll()
		s.r.advance()
	}
	if s.failed() {
		return savepoint{}
	}
	return oneOf(s.plan, s.wayBack(isBackup)...)
}

func (r *pipeline) backUpAll() {
	r.mendFeed()
	for _, s := range slices.Backward(r.stages()) {
		s.backUp()
	}
	r.used("backup")
}

// backUp makes a backup, and records what a dry run of its restore prints.
func (s *stage) backUp() {
	var made lifecycle.BackedUp
	s.copyStore("backup", func(ctx context.Context, from lifecycle.Origin) (err error) {
		if made, err = lifecycle.Backup(ctx, from, s.archive, lifecycle.BackupOptions{}); errors.Is(err, lifecycle.ErrOccupied) {
			s.tracef("ADVICE %v", err)
			s.archive = newPlace(s.newObjects())
			s.archives++
			if s == s.r.second { // Output.ToFeed: from then on, a reader restores only from the new location
				s.points = slices.DeleteFunc(s.points, func(p savepoint) bool { return p.archive != nil })
			}
			made, err = lifecycle.Backup(ctx, from, s.archive, lifecycle.BackupOptions{})
		}
		return err
	})
	if s.failed() {
		return
	}
	p, _ := s.rehearseRestore(s.archive, made.Point.Number)
	s.points = append(s.points, p)
}

// rehearseRestore verifies a backup by a dry run of its restore.
func (s *stage) rehearseRestore(archive backend.Objects, number uint64) (savepoint, lifecycle.Outcome) {
	options := lifecycle.RestoreOptions{Point: number, DryRun: true}
	done, err := lifecycle.Restore(context.Background(), archive, s.newObjects(), options)
	if err != nil {
		s.failf("verify a backup of %s: %v", s.name, err)
	}
	p := savepoint{archive: archive, number: number, epoch: done.From, feed: done.Cuts[feedSource]}
	for _, step := range done.Feeds {
		p.feed = step.Holds
	}
	return p, done
}

// copyStore runs a command that copies the store while the app runs. If the command asks for a pin of the program, it gets one.
func (s *stage) copyStore(tool string, do func(context.Context, lifecycle.Origin) error) {
	var moment lifecycle.Moment
	command := func(ctx context.Context, store *lifecycle.Store) error {
		return do(ctx, lifecycle.Origin{
			Store:  store,
			Moment: moment,
			Target: fmt.Sprint(tool, " ", s.archives),
			Warn:   func(err error) { s.tracef("%s: %v", tool, err) },
		})
	}
	if s.awaitEpoch(); s.failed() {
		return
	}
	var err error
	s.r.attend("the program runs, with its sources", func() bool {
		err = s.inStore(command)
		refused := errors.Is(err, backend.ErrJournal) || errors.As(err, new(*sheaf.UnreadError))
		if refused {
			s.tracef("ADVICE %v", err)
			s.awaitSealedJournal()
		}
		return !refused
	})
	if err != nil && strings.Contains(err.Error(), "name one that the program has made") {
		s.tracef("ADVICE %v", err)
		moment.Pin = s.pin()
		err = s.inStore(command)
	}
	if err != nil {
		s.failf("%s of %s: %v", tool, s.name, err)
	}
}

// restore empties the store of an app that is stopped, and restores a backup into it.
func (s *stage) restore(from savepoint, pauses bool) (done lifecycle.Outcome) {
	s.replaceStore(s.newObjects())
	err := s.command(func(ctx context.Context, store backend.Objects) (err error) {
		options := lifecycle.RestoreOptions{Point: from.number, Cut: from.cut, PauseCalls: pauses}
		if done, err = lifecycle.Restore(ctx, from.archive, store, options); errors.Is(err, lifecycle.ErrOccupied) { // the killed run had finished
			s.replaceStore(s.newObjects())
			done, err = lifecycle.Restore(ctx, from.archive, store, options)
		}
		return err
	})
	if err != nil {
		s.failf("restore of %s: %v", s.name, err)
	}
	return done
}
