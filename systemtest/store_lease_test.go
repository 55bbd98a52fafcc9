//go:build slow

package systemtest_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/lease"
)

// lone is a process that runs alone on a store in a bucket.
type lone struct {
	*tallyInstance
	line *backendtest.Faults
	log  *observer.ObservedLogs
	took time.Duration // its Open
}

// tryAlone opens such a process, and waits for at most five minutes.
func (s *store) tryAlone(id string, app tallyApp, faults ...backendtest.Rule) (*lone, error) {
	core, log := observer.New(zap.WarnLevel)
	p := &lone{line: backendtest.NewFaults(s.objects, 1), log: log}
	for _, rule := range faults {
		p.line.Add(rule)
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Minute)
	defer cancel()
	ctx = storehook.With(ctx, func(backend.Objects) backend.Objects { return p.line })
	cfg := sheaf.Config{State: backend.ObjectStore("mem://", id), Log: zap.New(core)}
	cfg.State.VnodeCapacity = 2

	began := time.Now()
	in, err := sheaf.Open(ctx, cfg, app)
	if err == nil {
		abortAtEnd(s.t, in)
	}
	p.tallyInstance = in
	p.took = time.Since(began)
	return p, err
}

func (s *store) alone(id string) *lone {
	s.t.Helper()
	return valueOf(s.tryAlone(id, tallies()))(s.t)
}

func (s *store) wantOccupied(id string) {
	s.t.Helper()
	p, err := s.tryAlone(id, tallies())
	isRefusal := errors.Is(err, sheaf.ErrOccupied) && errors.As(err, new(*backend.LockedError))
	if !isRefusal || !strings.Contains(err.Error(), "the same id") || p.log.FilterMessageSnippet("waits").Len() != 1 {
		s.t.Fatalf("got %v and the log %v, want ErrOccupied, and one warning", err, p.log.All())
	}
}

func TestAnotherIDTakesAStoreOnlyAfterItsHolder(t *testing.T) {
	for name, c := range map[string]struct {
		end         func(*testing.T, *lone)
		least, most time.Duration
	}{
		"it closes":  {func(t *testing.T, p *lone) { closeAll(t, p.tallyInstance) }, 0, time.Second},
		"it crashes": {func(_ *testing.T, p *lone) { p.line.Crash() }, lease.Wait, lease.Wait + time.Second},
	} {
		bubble(t, func(t *testing.T, s *store) {
			production := s.alone("production")
			s.sealOne(production.tallyInstance)
			s.wantOccupied("laptop")
			s.sealOne(production.tallyInstance)

			// The holder answers the laptop's last call. An answer that is on its way at a crash would turn the job away.
			quiet(lease.LookEvery + time.Second)
			c.end(t, production)
			job := s.alone("job")
			wantTallies(t, name, live(t, job.tallyInstance), map[string]int64{"a": 2})
			if job.took < c.least || job.took > c.most {
				t.Errorf("%s: the next start has taken %v", name, job.took)
			}
		})
	}
}

func TestStartThatHasWaitedHasWhatWasAnsweredMeanwhile(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		old, opened := s.alone("old"), make(chan *lone)
		go func() { opened <- s.alone("new") }()
		for range 100 {
			s.sealOne(old.tallyInstance)
			quiet(time.Second)
		}
		closeAll(t, old.tallyInstance)
		wantTallies(t, "the new one", live(t, (<-opened).tallyInstance), map[string]int64{"a": 100})
	})
}

func TestNextReleaseWithTheSameIDTakesOverAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T, s *store) {
		old := s.alone("production")
		s.sealOne(old.tallyInstance)
		next := s.alone("production")
		quiet(time.Minute)
		if next.took > time.Second {
			t.Errorf("the start has taken %v", next.took)
		}

		// The idle old process does not know its end yet, and must not take the lease back.
		closeAll(t, next.tallyInstance)
		quiet(time.Minute)
		s.alone("job")
		s.wantOccupied("laptop")
	})
}

func TestStartThatFailsLeavesTheLeaseToTheOldProcess(t *testing.T) {
	other := tallies()
	other.Name = "other"
	bubble(t, func(t *testing.T, s *store) {
		old := s.alone("production")
		s.sealOne(old.tallyInstance)

		// This one is refused before it would wait, and the next fails after it has taken the lease.
		if p, err := s.tryAlone("laptop", other); err == nil || p.took > time.Second {
			t.Errorf("another app got %v after %v", err, p.took)
		}
		_, err := s.tryAlone("production", tallies(), backendtest.Rule{Op: backendtest.Create, Key: "ledger/0*", Crash: true})
		if err == nil {
			t.Fatal("the start that crashes has succeeded")
		}
		s.wantOccupied("laptop")
		s.sealOne(old.tallyInstance)
	})
}

func TestRemediesOnAFolderDoNotLeadToEachOther(t *testing.T) {
	url := "file://" + t.TempDir()
	bubble(t, func(t *testing.T, _ *store) {
		open := func(id string) (*tallyInstance, error) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			core, _ := observer.New(zap.WarnLevel)
			return sheaf.Open(ctx, sheaf.Config{State: backend.ObjectStore(url, id), Log: zap.New(core)}, tallies())
		}
		defer closeAll(t, valueOf(open("old"))(t))
		for id, remedy := range map[string]string{"old": "stop that program first", "new": "stop the old one first"} {
			if _, err := open(id); err == nil || !strings.Contains(err.Error(), remedy) {
				t.Errorf("%s: got %v, want %q", id, err, remedy)
			}
		}
	})
}
