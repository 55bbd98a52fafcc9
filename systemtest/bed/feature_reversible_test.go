//go:build slow

package bed_test

import (
	"context"
	"net/url"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// reversible sets App.Reversible in all apps. Between its operations, the operator deploys a release
// and takes it back. So the next operations meet an earlier program on the states of a later one.
var reversible = feature{"reversible", func(r *pipeline) { r.reversible = true }}

// mayTakeBack perhaps deploys the next version of an app, and then the present one again.
func (r *pipeline) mayTakeBack() {
	if !r.reversible || r.failed() || r.plan.draw(2) == 0 {
		return
	}
	s := oneOf(r.plan, r.stages()...)
	if r.shop != nil && r.plan.draw(2) == 0 {
		s = r.shop
	}
	present := s.version()
	if !s.canTakeBack(present + 1) {
		return
	}

	r.tracef("OPERATION deploy version %d of %s, and take it back", present+1, s.name)
	s.rollOut(func(own *settings) { own.version = present + 1 })
	r.advance()
	r.plan.pause(r.over, 2*time.Second)
	s.verdictOn(present)
	s.rollOut(func(own *settings) { own.version = present })
	s.takenBack = present + 1
	if s == r.shop && s.local != nil && present == 0 {
		s.commitGifts()
	}
	if rec := s.inspect(lifecycle.Moment{}); rec != nil && rec.StateVersion > present {
		r.count("releases of "+s.name+" taken back with their states", 1)
	}
	r.advance()
}

// commitGifts follows docs/operate/deploys.md after a return to version 0 of the entities, which
// lacks the source of gifts. If version 1 has crashed with gifts in its journal, only it can commit
// them.
func (s *stage) commitGifts() {
	// Version 1 may crash again when the operator stops it.
	for s.waitsForGifts() {
		s.tracef("ADVICE run version 1 of %s once more, for the gifts in its journal", s.name)
		s.count("releases run again for their source", 1)
		s.rollOut(func(own *settings) { own.version = 1 })
		s.awaitSealedJournal()
		s.rollOut(func(own *settings) { own.version = 0 })
	}
}

// waitsForGifts reports whether the status says that no epoch is committed without the gifts.
func (s *stage) waitsForGifts() (waits bool) {
	namesGifts := func(err *sheaf.UnreadError) bool { return err.Source == giftSource }
	s.throughAMember("a commit, or a warning", func(ctx context.Context, j *job) error {
		waits = slices.ContainsFunc(complaints[*sheaf.UnreadError](s), namesGifts)
		if waits {
			return nil
		}
		return s.sealing(j.p.instance().Flush(ctx))
	})
	return waits && !s.failed()
}

// canTakeBack asks sheaf.Check about the next version, and compares that with the manual.
func (s *stage) canTakeBack(next int) bool {
	s.awaitEpoch()
	rec := s.inspect(lifecycle.Moment{})
	if s.failed() || rec == nil || rec.StateVersion < next-1 {
		return false // the present version has stored nothing, so it could not return
	}
	want := !rec.IsOlder() && (s != s.r.shop || !s.r.bank.releases.converts(next-1))
	v := s.verdictOn(next)

	// A restore may bring an old format back, which the members raise by themselves. If they have done
	// that meanwhile, the check may have seen either format.
	if later := s.inspect(lifecycle.Moment{}); later == nil || later.Level() != rec.Level() {
		return false
	}
	if !s.failed() && want != (v.Irreversible == nil) {
		s.failf("the check of version %d of %s says: %v", next, s.name, v)
	}
	return want && !s.failed()
}

// verdictOn checks a version beside the members. It must not be refused.
func (s *stage) verdictOn(version int) (v sheaf.Verdict) {
	s.throughAMember("a release is checked", func(ctx context.Context, j *job) (err error) {
		release := s.newJob(j.p).(staff)
		release.base().settings.version = version
		ctx = storehook.With(s.local.within(ctx), func(backend.Objects) backend.Objects { return s.slow(s.place) })
		cfg := j.p.cfg
		if s.local == nil { // no reader takes a store in memory
			cfg.State.URL = (&url.URL{Scheme: "file", Path: s.folder}).String()
		}
		v, err = release.check(ctx, cfg)
		return err
	})
	if v.Refusal != nil {
		s.failf("the check of version %d of %s says: %v", version, s.name, v)
	}
	return v
}

// deployAgain runs the release of the entities that was taken back, since its work waits for it.
func (r *pipeline) deployAgain() {
	if s := r.shop; s != nil && !r.failed() && s.takenBack > s.version() {
		r.tracef("OPERATION deploy version %d of %s again", s.takenBack, s.name)
		s.rollOut(func(own *settings) { own.version = s.takenBack })
	}
}
