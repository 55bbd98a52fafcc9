//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/protocol"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// spoiling returns a version of the tallies whose migrations destroy each state.
func spoiling(version int) tallyApp {
	app := tallies()
	app.Version = version
	for from := range version {
		app.Migrations = append(app.Migrations, sheaf.MigrateFrom(from, func(int64) int64 { return -100 }))
	}
	return app
}

// runVersion lets a version seal one event.
func (s *store) runVersion(version int) {
	in := s.open(small(), spoiling(version))
	s.sealOne(in)
	closeAll(s.t, in)
}

func (s *store) wantPins(want ...string) {
	s.t.Helper()
	var got []string
	for _, p := range s.opened().Newest.Pins {
		got = append(got, p.Name)
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("got the pins %v, want %v", got, want)
	}
}

// wantWayBack rolls back to the savepoint before version 1, and checks the tally that version 0 then finds.
func (s *store) wantWayBack(cfg sheaf.Config, want int64) {
	s.t.Helper()
	s.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Pin: "before-version-1"}})
	in := s.open(cfg, tallies())
	wantTallies(s.t, "after the rollback", live(s.t, in), map[string]int64{"a": want})
	closeAll(s.t, in)
}

func TestOldVersionRunsAgainFromItsSavepoint(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		s.runVersion(0)
		s.wantPins()
		cfg := small()
		cfg.Retain = 2
		in := s.open(cfg, spoiling(1))
		for range 20 {
			s.sealOne(in)
			quiet(10 * time.Second)
		}
		closeAll(t, in)
		s.runVersion(1)
		s.wantWayBack(small(), 1)

		// The next try of that version keeps what the old one has done since.
		s.runVersion(0)
		s.runVersion(1)
		s.wantWayBack(small(), 2)
	})
}

// The records that end and begin a journal lie between the two versions.
func TestSavepointOfAVersionIsFoundByTime(t *testing.T) {
	dir := t.TempDir()
	bubble(t, func(t *testing.T, s *store) {
		cfg := small()
		cfg.State = backend.Disk(dir)
		old := valueOf(sheaf.Open(t.Context(), cfg, tallies()))(t)
		s.sealOne(old)
		closeAll(t, old)
		deployed := time.Now()
		quiet(time.Second)

		cfg.Retain = 8
		in := valueOf(sheaf.Open(t.Context(), cfg, spoiling(1)))(t)
		defer closeAll(t, in)
		for range 30 {
			s.sealOne(in)
		}
		if _, err := in.EpochAt(t.Context(), deployed); err != nil {
			t.Error(err)
		}
	})
}

func TestFirstVersionOfAStoreGetsNoSavepoint(t *testing.T) {
	bubble(t, func(_ *testing.T, s *store) {
		s.runVersion(4)
		s.runVersion(4)
		s.wantPins()
	})
}

func TestSavepointOfAVersionExpiresAndYieldsToErasing(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		s.runVersion(0)
		s.runVersion(1)
		quiet(protocol.SavepointLife - time.Minute)
		in := s.open(small(), spoiling(2))
		s.wantPins("before-version-1", "before-version-2")
		quiet(2 * time.Minute)
		s.wantPins("before-version-2")
		wantError(t, "erase", in.Erase(t.Context()), nil)
		s.wantPins()
	})
}

func TestScheduledErasingWaitsForASavepointWithinItsDeadline(t *testing.T) {
	const day = 24 * time.Hour
	for period, lasts := range map[time.Duration]time.Duration{30 * day: protocol.SavepointLife, 6 * day: 2 * day} {
		bubble(t, func(t *testing.T, s *store) {
			s.runVersion(0)
			cfg := small()
			cfg.State.EraseAfter = period
			in := s.open(cfg, spoiling(1)) // its first round is due at once
			s.sealOne(in)
			quiet(time.Hour)
			closeAll(t, in)

			quiet(lasts - 2*time.Hour)
			in = s.open(cfg, spoiling(1))
			quiet(50 * time.Minute)
			s.wantPins("before-version-1")
			quiet(20 * time.Minute)
			s.wantPins()
			if in.Status().Erasure.Through.IsZero() {
				t.Errorf("with erase_after %v, the round has not ended: %+v", period, in.Status().Erasure)
			}
		})
	}
}

func TestRequestedErasingDoesNotWaitForASavepoint(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		s.runVersion(0)
		cfg := small()
		cfg.State.EraseAfter = 720 * time.Hour
		in := s.open(cfg, spoiling(1))
		quiet(time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		wantError(t, "erase", in.Erase(ctx), nil)
		s.wantPins()
	})
}

func TestRefusalOfAnOldVersionNamesItsSavepoint(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		for version := range 3 {
			s.runVersion(version)
		}
		wantRefusal := func(text string) {
			if _, err := s.tryOpen(small(), tallies()); err == nil || !strings.Contains(err.Error(), text) {
				t.Errorf("got %v, want %q", err, text)
			}
		}
		wantRefusal("sheaf rollback --pin before-version-1")
		in := s.open(small(), spoiling(2))
		wantError(t, "erase", in.Erase(t.Context()), nil)
		closeAll(t, in)
		wantRefusal("there is no way back")
	})
}

func TestCrashLoopKeepsItsFirstSavepoint(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		s.runVersion(0)
		last := s.opened().Newest.Seq
		for range 5 {
			s.crash(s.open(small(), spoiling(1)))
		}
		if pins := s.opened().Newest.Pins; len(pins) != 1 || pins[0].Seq != last {
			t.Errorf("got the pins %v, want one of record %d", pins, last)
		}
		s.wantWayBack(small(), 1)
	})
}

func TestManyDeploysKeepThreeSavepoints(t *testing.T) {
	bubble(t, func(_ *testing.T, s *store) {
		for version := range 12 {
			s.runVersion(version)
		}
		s.wantPins("before-version-10", "before-version-11", "before-version-9")
	})
}

func TestPinsOfPeopleKeepAllPlaces(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		s.runVersion(0)
		in := s.open(small(), spoiling(1))
		var own []string
		for i := range layout.MaxPins {
			own = append(own, fmt.Sprintf("pin-%02d", i))
			valueOf(in.Pin(t.Context(), own[i]))(t)
		}
		closeAll(t, in)
		s.wantPins(own...)
		s.runVersion(2)
		s.wantPins(own...)
	})
}

func TestFormatAndVersionRiseAtOnce(t *testing.T) {
	bubble(t, func(_ *testing.T, s *store) {
		s.beginOld()
		s.runVersion(1)
		s.wantPins(savepoint, "before-version-1")
		s.wantSavepoint()
		s.wantWayBack(small(), 1)
	})
}

// alone returns the config of a process that runs alone on the store of a cluster.
func (c *virtualCluster) alone() sheaf.Config {
	cfg := small()
	cfg.State.VnodeCapacity = c.configs[0].State.VnodeCapacity
	return cfg
}

func (c *virtualCluster) closeTogether() {
	var closes sync.WaitGroup
	for _, in := range c.all {
		closes.Go(func() { wantError(c.t, "close", in.Close(c.t.Context()), nil) })
	}
	closes.Wait()
}

func TestStaticClusterKeepsItsOldVersion(t *testing.T) {
	inCluster(t, 3, func(t *testing.T, c *virtualCluster) {
		c.s.sealOne(c.all[0])
		c.closeTogether()
		c.change = func(app *tallyApp) { *app = spoiling(1) }
		var opens sync.WaitGroup
		for i := range c.all {
			opens.Go(func() { c.open(i) })
		}
		opens.Wait()
		c.s.sealOne(c.all[0])
		c.closeTogether()
		c.s.wantWayBack(c.alone(), 1)
	})
}

func TestRolloutKeepsTheLastEpochOfTheOldVersion(t *testing.T) {
	inElastic(t, 3, func(t *testing.T, c *virtualCluster) {
		c.s.sealOne(c.all[0])
		c.change = func(app *tallyApp) { *app = spoiling(1) }
		for i := range c.all {
			closeAll(t, c.all[i])
			c.open(i)
			quiet(10 * time.Second)
			c.s.sealOne(c.all[i]) // the old version applies the first of these
		}
		wantTallies(t, "the new version", live(t, c.all[0]), map[string]int64{"a": -98})
		c.closeTogether()
		c.s.wantWayBack(c.alone(), 2)
	})
}

// upgradeReader lets version 0 of a reader seal 100 messages, and version 1 another 100. It returns the app
// with the feed, which has released them all.
func (u upstream) upgradeReader(s *store) *tallyInstance {
	u.emitUpTo(100)
	u.wantRead(s, 100)
	reader := s.open(small(), spoiling(1))
	valueOf(u.tryFollow(reader, u.feed))(u.t)
	u.emitUpTo(200)
	settle(u.t, reader)
	closeAll(u.t, reader)

	cfg := small()
	cfg.Retain = 2
	first := u.open(cfg, feeding())
	for range 20 {
		u.sealOne(first)
		quiet(10 * time.Second)
	}
	return first
}

func TestFeedKeepsWhatTheSavepointOfItsReaderLacks(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		u.upgradeReader(s)
		s.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Pin: "before-version-1"}})
		reader := u.followedBy(s)
		settle(t, reader)
		want := talliesUpTo(200)
		want["a"] = 20
		wantTallies(t, "after the rollback", live(t, reader), want)
	})
}

func TestSavepointOfAReaderDoesNotKeepItsFeedFromErasing(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		u := newUpstream(t)
		first := u.upgradeReader(s)
		reader := s.open(small(), spoiling(1))
		valueOf(u.tryFollow(reader, u.feed))(t)
		settle(t, reader)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		wantError(t, "erase", first.Erase(ctx), nil)
		s.wantPins("before-version-1")

		// A pin of its own holds the messages.
		valueOf(reader.Pin(ctx, "own"))(t)
		quiet(time.Second)
		u.sealOne(first)
		settle(t, reader)
		if err := first.Erase(ctx); err == nil ||
			!strings.Contains(err.Error(), "a savepoint or a backup of its reader") {
			t.Errorf("got %v, want to be held by the reader's pin", err)
		}
	})
}
