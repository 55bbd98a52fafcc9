//go:build slow

package continuous_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
)

func TestNewcomerWaitsOnlyForAWriterThatHasNotClosed(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*program)
		wait time.Duration
	}{
		"closed":  {(*program).close, 0},
		"crashed": {(*program).crash, 10 * time.Second},
		"closing": {func(p *program) { time.AfterFunc(40750*time.Millisecond, p.close) }, 41 * time.Second},
	} {
		onSite(t, func(t *testing.T, s *site) {
			p := s.start(s.newDisk())
			p.vote("ann", 3, time.Second)
			c.end(p)
			began := time.Now()
			s.start(s.newDisk(), restoring).want("ann", 3)
			if took := time.Since(began).Round(time.Second); took != c.wait {
				t.Errorf("%s: the start took %v, want %v", name, took, c.wait)
			}
		})
	}
}

func TestRefusalOfANewcomerNamesTheWriter(t *testing.T) {
	for name, c := range map[string]struct{ writer, newcomer func(*program) }{
		"a bound writer": {restoring, restoring},
		"another":        {func(*program) {}, restoring},
	} {
		onSite(t, func(t *testing.T, s *site) {
			p := s.start(s.newDisk(), c.writer)
			p.vote("ann", 1, time.Second)
			empty := s.newDisk()
			_, err := s.try(empty, c.newcomer)
			locked, isLocked := errors.AsType[*backend.LockedError](err)
			if !errors.Is(err, sheaf.ErrOccupied) || !isLocked || !strings.Contains(locked.Holder, "process ") {
				t.Errorf("%s: got %v, want ErrOccupied with the host", name, err)
			}
			if left := s.objects(empty, ""); len(left) > 0 {
				t.Errorf("%s: the refused start has left %v", name, left)
			}
			p.vote("ann", 1, 2*time.Second)
			p.wantUpToDate()
		})
	}
}

func TestOneOfSeveralNewcomersSucceedsADeadWriter(t *testing.T) {
	for seed := range uint64(20) {
		onSite(t, func(t *testing.T, s *site) {
			p := s.start(s.newDisk())
			p.vote("ann", 3, time.Second)
			if seed%2 == 0 {
				p.close()
			}
			p.crash()

			random := rand.New(rand.NewPCG(seed, 0))
			started := make(chan *program, 3)
			var all sync.WaitGroup
			for range 3 {
				delay := time.Duration(1+random.IntN(30)) * time.Millisecond
				far := func(p *program) { p.link.Add(backendtest.Rule{Delay: delay}) }
				all.Go(func() {
					if p, err := s.try(s.newDisk(), restoring, far); err == nil {
						started <- p
					}
				})
			}
			all.Wait()
			if len(started) != 1 {
				t.Fatalf("seed %d: %d have started", seed, len(started))
			}
			p = <-started
			p.vote("ann", 3, 5*time.Second)
			p.wantUpToDate()
		})
	}
}

// Its successor has come and gone while it was cut off.
func TestLastProgramAliveNeverEnds(t *testing.T) {
	for _, end := range []func(*program){(*program).close, (*program).crash} {
		onSite(t, func(t *testing.T, s *site) {
			first := s.start(s.newDisk())
			first.vote("ann", 3, time.Second)
			cut := first.link.Add(backendtest.Rule{})
			second := s.start(s.newDisk(), restoring)
			second.vote("bob", 3, time.Second)
			end(second)
			first.link.Remove(cut)
			first.vote("ann", 60, time.Second)
			first.wantWarning("taken the location over")
		})
	}
}

// An old entry of a killed process arrives while its successor on another machine calls.
func TestLateEntryIsNoAnswer(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk)
		p.vote("ann", 3, time.Second)
		p.crash()
		p = s.start(s.copyOf(disk))
		<-time.After(2 * time.Second)
		must(t, s.bucket.Put(t.Context(), "lease/00000000000000000000", []byte(`{"id":"killed"}`)))
		p.vote("ann", 20, time.Second)
		p.wantUpToDate()
	})
}

func TestCloseSoonAfterARebootWaitsForTheLease(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk)
		p.vote("ann", 3, time.Second)
		p.crash()
		p = s.start(s.copyOf(disk))
		p.vote("ann", 1, 0)
		p.close()
		s.wantBackedUp(newest(), "ann", 4)
	})
}

func TestCloseUsesItsTimeForTheBackupOfAnEphemeralDisk(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk(), restoring)
		p.vote("ann", 1, time.Second)
		outage := p.link.Add(backendtest.Rule{})
		time.AfterFunc(30*time.Second, func() { p.link.Remove(outage) })
		p.vote("ann", 1, 0)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		must(t, p.in.Close(ctx))
		s.wantBackedUp(newest(), "ann", 2)
	})
}

func TestCloseWithoutADeadlineOutlastsAnOutage(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk(), restoring)
		p.vote("ann", 1, time.Second)
		outage := p.link.Add(backendtest.Rule{})
		time.AfterFunc(30*time.Second, func() { p.link.Remove(outage) })
		p.vote("ann", 1, 0)
		must(t, p.in.Close(t.Context()))
		s.wantBackedUp(newest(), "ann", 2)
	})
}
