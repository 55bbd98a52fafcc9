//go:build slow

package erasing_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// withAudit deletes the customer in a bucket, after the pin "audit".
func (s *shop) withAudit() {
	s.inBucket()
	s.open()
	s.fill()
	_, err := s.in.Pin(s.ctx, "audit")
	must(s.t, err)
	s.forget()
}

// stop closes the app, and opens its store as a command does.
func (s *shop) stop(objects backend.Objects) *lifecycle.Store {
	must(s.t, s.in.Close(s.ctx))
	store, err := lifecycle.Open(s.ctx, objects)
	must(s.t, err)
	return store
}

// noRecords takes segments, but no record.
type noRecords struct{ backend.Objects }

func (b noRecords) Create(ctx context.Context, key string, data []byte) error {
	if strings.HasPrefix(key, layout.Ledger) {
		return errors.New("down")
	}
	return b.Objects.Create(ctx, key, data)
}

func TestWhatAFailedRollbackHasLeftIsErased(t *testing.T) {
	for name, epochs := range map[string]int{"idle": 0, "in use": 3} {
		t.Run(name, func(t *testing.T) {
			inShop(t, func(t *testing.T, s *shop) {
				s.withAudit()
				s.wantHeld("audit")
				back := lifecycle.RewriteOptions{From: lifecycle.Moment{Pin: "audit"}}
				if _, err := lifecycle.Rewrite(s.ctx, s.stop(noRecords{s.bucket}), "rollback", back); err == nil {
					t.Fatal("the rollback has succeeded")
				}
				s.open()
				for n := range epochs {
					s.ask(change{Key: "busy", Value: mark(n)})
				}
				must(t, s.in.Unpin(s.ctx, "audit"))
				s.wantFinished()
				s.wantOthers()
			})
		})
	}
}

func TestRequestOutlivesARescale(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.withAudit()
		s.wantHeld("audit")
		done, err := lifecycle.Rewrite(s.ctx, s.stop(s.bucket), "rescale", lifecycle.RewriteOptions{Capacity: 3})
		must(t, err)
		s.cfg.State.VnodeCapacity = 3
		must(t, s.open().Unpin(s.ctx, "audit"))
		<-time.After(time.Minute)
		s.wantProblem(done.WayBack)
		must(t, s.in.Unpin(s.ctx, done.WayBack))
		s.wantFinished()
		s.wantOthers()
	})
}

func TestRollbackFindsNoErasedEpoch(t *testing.T) {
	inShop(t, func(t *testing.T, s *shop) {
		s.inBucket()
		s.open()
		s.fill()
		back := lifecycle.RewriteOptions{From: lifecycle.Moment{Epoch: s.in.Status().Epoch}}
		s.forget()
		s.erase()
		if _, err := lifecycle.Rewrite(s.ctx, s.stop(s.bucket), "rollback", back); err == nil {
			t.Error("the rollback has succeeded")
		}
		s.wantGone(places()...)
	})
}

func TestCopyFromBeforeADeletionClaimsNothing(t *testing.T) {
	for _, command := range []string{"fork", "restore"} {
		t.Run(command, func(t *testing.T) {
			inShop(t, func(t *testing.T, s *shop) {
				s.withAudit()
				s.wantHeld("audit")
				from := lifecycle.Origin{Store: s.stop(s.bucket), Moment: lifecycle.Moment{Pin: "audit"}}
				s.inBucket()
				if command == "fork" {
					_, err := lifecycle.Fork(s.ctx, from, s.bucket, "", nil)
					must(t, err)
				} else {
					archive := s.bucket
					_, err := lifecycle.Backup(s.ctx, from, archive, lifecycle.BackupOptions{})
					must(t, err)
					s.inBucket()
					_, err = lifecycle.Restore(s.ctx, archive, s.bucket, lifecycle.RestoreOptions{})
					must(t, err)
				}
				s.open()
				<-time.After(time.Minute)
				s.wantState(mark("key"), mark("state"))
				if got := s.in.Status().Erasure; !got.Through.IsZero() {
					t.Errorf("with the customer back: %+v", got)
				}
				s.forget()
				s.erase()
				s.wantGone(places()...)
				s.wantOthers()
			})
		})
	}
}
