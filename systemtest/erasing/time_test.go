//go:build slow

package erasing_test

import (
	"errors"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

func TestIdleStoreErasesWithinThePeriod(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		const period = 3 * time.Minute
		s.cfg.State.EraseAfter, s.cfg.State.Journal = period, true
		s.open()
		s.fill()
		once := sheaf.Once{ID: "1", Keep: time.Minute}
		_, err := sheaf.AskOnce[string](s.ctx, s.in, once, change{Key: "moves", Value: mark("answer")})
		must(t, err)
		<-time.After(time.Second) // a round has just begun
		s.forget()
		deleted := time.Now()
		for !s.in.Status().Erasure.Through.After(deleted) {
			if <-time.After(time.Second); time.Since(deleted) > period {
				t.Fatalf("after the period: %+v", s.in.Status().Erasure)
			}
		}
		s.wantGone(places()...)
		s.wantStored("answer")

		records := s.in.Status().Record
		<-time.After(3 * period)
		s.wantGone("answer")
		s.wantProblem("")
		if got := s.in.Status().Record - records; got > 6*8 {
			t.Errorf("six rounds took %d records", got)
		}
	})
}

func TestRoundsByTheClockLeaveTheHistory(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.inBucket()
		s.cfg.State.EraseAfter, s.cfg.History = time.Minute, 20*time.Second
		s.open()
		for n := range 100 {
			s.ask(change{Key: "ann", Value: mark(n), Mail: "news"})
			<-time.After(time.Second)
			if _, err := s.in.EpochAt(s.ctx, time.Now().Add(-19*time.Second)); n > 20 && err != nil {
				t.Fatalf("after %d seconds: %v", n, err)
			}
		}
		s.wantGone("39")
	})
}

func TestProgramThatRunsForMomentsErases(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.inBucket()
		s.cfg.State.EraseAfter = 24 * time.Hour
		s.open()
		s.fill()
		s.forget()
		for range 12 {
			must(t, s.in.Close(s.ctx))
			<-time.After(2 * time.Hour)
			s.open()
		}
		s.wantGone(places()...)
		s.wantOthers()
	})
}

func TestSettingsThatContradictThePeriodAreRefused(t *testing.T) {
	day := backend.Config{EraseAfter: 24 * time.Hour}
	for key, cfg := range map[string]sheaf.Config{
		"History":           {State: day, History: 9 * time.Hour},
		"PinEvery":          {State: day, PinEvery: time.Hour},
		"state.erase_after": {State: backend.Config{EraseAfter: 30}},
	} {
		if err, is := errors.AsType[*backend.ConfigError](cfg.Validate()); !is || err.Key != key {
			t.Errorf("got %v, want an error for %s", cfg.Validate(), key)
		}
	}
}
