//go:build slow

package continuous_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/lease"
)

func pass(d time.Duration) { <-time.After(d) }

// answers reports whether a vote gets its reply within a time.
func (p *program) answers(within time.Duration) bool {
	ctx, cancel := context.WithTimeout(p.Context(), within)
	defer cancel()
	_, err := sheaf.Ask[int](ctx, p.in, "ann")
	return err == nil
}

func TestBoundHostRepliesOnlyWhileItReachesItsBucket(t *testing.T) {
	for _, hasJournal := range []bool{false, true} {
		onSite(t, func(t *testing.T, s *site) {
			p := s.start(s.newDisk(), restoring, func(p *program) { p.cfg.State.FastReplies = hasJournal })
			p.vote("ann", 1, time.Minute)
			outage := p.link.Add(backendtest.Rule{})
			p.vote("ann", 5, time.Second)
			pass(lease.Term)
			if p.answers(time.Hour) || !p.in.Status().Backup.Lapsed {
				t.Fatalf("it answers without its lease, or does not say so: %+v", p.in.Status().Backup)
			}
			p.wantWarning("replies only while it reaches that")

			p.link.Remove(outage)
			if !p.answers(5 * time.Second) {
				t.Fatal("it does not answer after the outage")
			}
			pass(time.Minute)
			p.wantUpToDate()
			s.wantBackedUp(newest(), "ann", 8) // the vote that has waited counts too
		})
	}
}

func TestCloseWithoutTheLeaseSaysSoAndKeepsAllOnItsDisk(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk, restoring)
		p.vote("ann", 1, time.Second)
		p.link.Add(backendtest.Rule{})
		p.vote("ann", 2, 0)
		pass(lease.Term)
		p.answers(time.Second) // so Close has something to commit

		began := time.Now()
		err := p.in.Close(t.Context())
		if !errors.Is(err, sheaf.ErrNoLease) || errors.Is(err, sheaf.ErrSuperseded) || time.Since(began) >= time.Minute {
			t.Errorf("after %v: got %v, want ErrNoLease within a minute", time.Since(began), err)
		}
		s.start(disk, restoring).want("ann", 3)
	})
}

// failingSink counts the calls that it fails.
type failingSink struct{ calls atomic.Int64 }

func (s *failingSink) Emit(context.Context, sheaf.Messages[int]) error {
	s.calls.Add(1)
	return errors.New("the sink is down")
}

func TestSinkGetsNothingWhileTheLeaseHasLapsed(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		output, sink := sheaf.NewOutput[int]("counts"), new(failingSink)
		p := s.start(s.newDisk(), restoring, func(p *program) {
			count := p.app.Update
			p.app.Outputs = []sheaf.Outlet{output.To(sink)}
			p.app.Update = func(t *sheaf.Turn, n *int, name string) error {
				output.Emit(t, *n)
				return count(t, n, name)
			}
		})
		p.vote("ann", 1, time.Second)
		outage := p.link.Add(backendtest.Rule{})
		pass(lease.Term)
		before := sink.calls.Load()
		pass(time.Hour)
		during := sink.calls.Load()
		p.link.Remove(outage)
		pass(time.Minute)
		if after := sink.calls.Load(); before == 0 || during != before || after == during {
			t.Errorf("the sink had %d calls before the lapse, %d at its end, and %d after it", before, during, after)
		}
	})
}

// The credentials of the first handles expire, and a later handle reads new ones.
func TestLapsedHostOpensItsBucketAgain(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		var newest atomic.Pointer[backendtest.Faults]
		newest.Store(backendtest.NewFaults(s.bucket, 1))
		ctx, cfg := s.hooked(s.newDisk(), nil)
		ctx = storehook.WithBackupHandles(ctx, func() backend.Objects { return newest.Load() })
		cfg.State.RestoreIfEmpty = true
		in, err := sheaf.Open(ctx, cfg, votes())
		must(t, err)
		p := &program{site: s, in: in}
		p.vote("ann", 1, time.Minute)

		newest.Load().Add(backendtest.Rule{})
		pass(time.Minute)
		newest.Store(backendtest.NewFaults(s.bucket, 1))
		if !p.answers(10 * time.Second) {
			t.Error("it still uses the old handle")
		}
		p.close()
	})
}

func TestStartEndsIfItLosesTheLease(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		first := s.start(disk, restoring)
		first.vote("ann", 1, time.Second)
		first.close()

		// The start is cut off just before its first record, and another host takes its place.
		slow := func(p *program) {
			p.disk.Add(backendtest.Rule{Op: backendtest.Create, Key: "ledger/0*", Hold: true})
			time.AfterFunc(time.Second, func() {
				cut := p.link.Add(backendtest.Rule{})
				time.AfterFunc(30*time.Second, func() { p.link.Remove(cut) })
			})
		}
		ended := make(chan error)
		go func() {
			_, err := s.try(disk, restoring, slow, within(24*time.Hour))
			ended <- err
		}()
		pass(2 * time.Second)
		s.start(s.newDisk(), restoring).want("ann", 1)

		began := time.Now()
		if err := <-ended; !errors.Is(err, lease.ErrLost) || time.Since(began) > time.Minute {
			t.Errorf("after %v: got %v, want the loss of the lease", time.Since(began), err)
		}
	})
}
