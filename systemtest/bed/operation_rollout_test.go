//go:build slow

package bed_test

import (
	"time"

	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// upgrade raises the version of one app, and always that of the entities.
var upgrade = operation{"upgrade", func(s *stage) {
	for _, app := range s.r.stages() {
		if app == s || app == s.r.shop {
			before := app.inspect(lifecycle.Moment{})
			app.rollOut(func(own *settings) { own.version++ })
			app.checkSavepoint(before)
		}
	}
	s.r.used("upgrade")
}}

// checkSavepoint follows an upgrade that began at a record. The store must keep an epoch of the old version
// that is no older than that.
func (s *stage) checkSavepoint(before *ledger.Record) {
	version := s.version()
	if before == nil || before.Epoch == 0 || before.StateVersion >= version || before.Level() < layout.Level11 {
		return
	}
	if before.Identity.AppVersion >= version {
		return // it has begun with a deploy that was taken back, and the old version has not run since
	}
	s.r.attend("the new version begins a term", func() bool {
		rec := s.inspect(lifecycle.Moment{})
		return rec != nil && rec.Identity.AppVersion == version
	})

	// A round of erasing may drop the savepoint at any time.
	var kept *ledger.Record
	s.r.attend("the store shows the savepoint of the upgrade", func() bool {
		kept = s.inspect(lifecycle.Moment{Pin: layout.SavepointBeforeVersion(version)})
		return kept != nil || s.r.erases
	})
	if kept == nil || s.failed() {
		return
	}
	if kept.StateVersion >= version || kept.Epoch < before.Epoch {
		s.failf("the savepoint before version %d has epoch %d of version %d, and the upgrade began at epoch %d",
			version, kept.Epoch, kept.StateVersion, before.Epoch)
	}
	s.count("savepoints of upgrades", 1)
}

// changeSettings gives one app another Grace, Epoch and Retain.
var changeSettings = operation{"settings", func(s *stage) {
	grace, epoch, retain := drawGrace(s.plan), oneOf(s.plan, 2*time.Millisecond, 50*time.Millisecond, 400*time.Millisecond), 2+s.plan.draw(20)
	s.rollOut(func(own *settings) { own.grace, s.base.Epoch, s.base.Retain = grace, epoch, retain })
	s.r.used("settings")
}}

// rollOut changes the program of each member, under the lock of the world. The members of an elastic cluster restart one at a time, while the logs
// grow. Those of a static one all stop first.
func (s *stage) rollOut(change func(*settings)) {
	set := func(id string) {
		s.mu.Lock()
		defer s.mu.Unlock()
		own := s.settings[id]
		change(&own)
		s.settings[id] = own
	}
	if !s.elastic {
		s.stop()
		defer s.startAll()
	}
	for _, id := range s.members {
		if set(id); !s.elastic {
			continue
		}
		if old := s.processOf(id); old != nil {
			old.terminate()
			s.r.attend("a member is replaced", func() bool { p := s.processOf(id); return p != old && p.running() })
		}
		s.r.change(func() { s.r.released = min(s.r.released+3, 100) })
		s.plan.pause(s.over, 300*time.Millisecond)
	}
}
