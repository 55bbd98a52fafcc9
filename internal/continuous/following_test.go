//go:build slow

package continuous_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/actors/api"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

func TestBackupFollowsWithinASecondAndWritesNoRecord(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk())
		for range 100 {
			p.vote("ann", 1, 100*time.Millisecond)
			if age := p.in.Status().Backup.Age; age > time.Second {
				t.Fatalf("the backup is %v behind", age)
			}
		}
		<-time.After(time.Second)
		p.wantUpToDate()
		s.wantBackedUp(newest(), "ann", 100)
		if n := len(s.points()); n < 10 || n > 13 {
			t.Errorf("ten seconds made %d points", n)
		}

		without := s.start(s.newDisk(), func(p *program) { p.cfg.State.Backup = "" })
		without.vote("ann", 100, 100*time.Millisecond)
		<-time.After(time.Second)
		if got, want := p.in.Status().Record, without.in.Status().Record; got != want {
			t.Errorf("the store has %d records with the backup, and %d without", got, want)
		}
	})
}

func TestIdleBackupOnlyReadsTheRollAndListsHourly(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk())
		p.vote("ann", 5, time.Second)
		<-time.After(time.Minute)
		before := len(p.link.Journal())
		<-time.After(2 * time.Hour)
		if made := p.link.Journal()[before:]; made.Puts() > 0 || len(made) > 2*3600/3+30 {
			t.Errorf("the idle backup made %d requests, with %d puts", len(made), made.Puts())
		}
		p.wantUpToDate()
	})
}

func TestCloseCopiesTheLastCommitOrSaysThatItCannot(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk)
		p.vote("ann", 3, 0)
		p.close()
		s.wantBackedUp(newest(), "ann", 3)

		p = s.start(disk, offline)
		p.vote("ann", 1, 0)
		began := time.Now()
		err := p.in.Close(t.Context())
		took := time.Since(began)
		if err == nil || !strings.Contains(err.Error(), "lacks the last commits") || took > 6*time.Second {
			t.Errorf("close without the bucket: got %v after %v", err, took)
		}

		s.start(disk).close()
		s.wantBackedUp(newest(), "ann", 4)
	})
}

// I8, I15
func TestDeadBucketDelaysNoReplyAndKeepsNothingOnTheDisk(t *testing.T) {
	for name, rule := range map[string]backendtest.Rule{"hangs": {Hold: true}, "fails": {}} {
		t.Run(name, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				disk, plain := s.newDisk(), s.newDisk()
				retain := func(p *program) { p.cfg.Retain = 8 }
				p := s.start(disk, retain)
				p.vote("ann", 1, time.Second)
				dead := p.link.Add(rule)
				began := time.Now()
				p.vote("ann", 200, time.Second)
				took := time.Since(began)
				if age := p.in.Status().Backup.Age; age < 199*time.Second || age > took {
					t.Errorf("after %v without the bucket, the age is %v", took, age)
				}
				p.wantWarning("s3://bucket/votes")

				without := s.start(plain, retain, func(p *program) { p.cfg.State.Backup = "" })
				without.vote("ann", 1, time.Second)
				began = time.Now()
				without.vote("ann", 200, time.Second)
				if usual := time.Since(began); took > usual {
					t.Errorf("the votes took %v, and %v without a backup", took, usual)
				}
				if got, want := len(s.objects(disk, "ledger/")), len(s.objects(plain, "ledger/")); got > want {
					t.Errorf("the ledger has %d objects, and %d without a backup", got, want)
				}

				p.link.Remove(dead)
				dead.Release()
				<-time.After(10 * time.Second)
				p.wantUpToDate()
				s.wantBackedUp(newest(), "ann", 201)
				s.wantWhole()
			})
		})
	}
}

// The store deletes a record some milliseconds after its epoch, and each request takes 200.
func TestFarBucketFollowsAStoreThatKeepsTwoRecords(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk(), func(p *program) {
			p.cfg.Retain = 2
			p.link.Add(backendtest.Rule{Delay: 200 * time.Millisecond})
		})
		for n := range 1000 {
			p.vote(fmt.Sprint("key", n%100), 1, 20*time.Millisecond)
		}
		if st := p.in.Status().Backup; st.Number < 5 || st.Age > 5*time.Second {
			t.Errorf("after 20 s, the backup is %+v", st)
		}
		p.close()
		s.wantBackedUp(newest(), "key99", 10)
		s.wantWhole()
	})
}

func TestBackupHasTheMessagesThatWaitForASink(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		output, taken := sheaf.NewOutput[int]("counts"), 0
		sendTo := func(sink sheaf.SinkFunc[int]) func(*program) {
			return func(p *program) {
				p.app.Outputs = []sheaf.Outlet{output.To(sink)}
				p.app.Update = func(t *sheaf.Turn, n *int, _ string) error {
					*n++
					output.Emit(t, *n)
					sheaf.Answer(t, *n)
					return nil
				}
			}
		}
		down := func(context.Context, sheaf.Messages[int]) error { return errors.New("down") }
		p := s.start(s.newDisk(), sendTo(down))
		p.vote("ann", 300, 100*time.Millisecond)
		<-time.After(2 * time.Second)
		p.crash()
		s.start(s.newDisk(), restoring, sendTo(func(_ context.Context, messages sheaf.Messages[int]) error {
			for _, m := range messages.All {
				if taken++; m.Value != taken {
					t.Errorf("message %d is %d", taken, m.Value)
				}
			}
			return nil
		})).close()
		if taken != 300 {
			t.Errorf("the sink has %d messages, want 300", taken)
		}
	})
}

func TestEmptiedBucketIsFilledAgain(t *testing.T) {
	for _, prefix := range []string{"", "data/"} {
		onSite(t, func(t *testing.T, s *site) {
			p := s.start(s.newDisk())
			p.vote("bob", 1, time.Second)
			p.vote("ann", 3, time.Second)
			for key := range s.objects(s.bucket, prefix) {
				must(t, s.bucket.Delete(t.Context(), key))
			}
			if prefix != "" { // only the hourly listing shows that
				<-time.After(time.Hour)
			}
			p.vote("ann", 1, 2*time.Second)
			p.wantWarning("older backups")
			s.wantBackedUp(newest(), "bob", 1)
			<-time.After(2 * time.Hour)
			p.wantUpToDate()
		})
	}
}

func TestBackupOutlivesAFailureOfEachRequest(t *testing.T) {
	slowtest.Costly(t)
	for n := range 120 {
		onSite(t, func(t *testing.T, s *site) {
			disk := s.newDisk()
			p := s.start(disk)
			rule := backendtest.Rule{Skip: n / 4, Times: 1, After: n%2 == 0, Crash: n%4 < 2}
			fault := p.link.Add(rule)
			p.vote("ann", 6, 40*time.Second)
			select {
			case <-fault.Arrived():
			default:
				t.Fatalf("there was no request %d", rule.Skip)
			}
			s.wantWhole()
			if rule.Crash {
				p.crash()
				p = s.start(disk)
				<-time.After(time.Second)
			}
			p.wantUpToDate()
			s.wantBackedUp(newest(), "ann", 6)
		})
	}
}

func TestOldPointsAreThinnedOutAndARestoreNamesATime(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk())
		<-time.After(time.Second / 2)
		began := time.Now()
		p.vote("ann", 300, time.Second)
		if n := len(s.points()); n < 60 || n > 66 {
			t.Errorf("after five minutes there are %d points, want one for each second of the last, and four", n)
		}
		s.wantBackedUp(began.Add(280100*time.Millisecond), "ann", 281)
		s.wantBackedUp(began.Add(150*time.Second), "ann", 120) // the end of the second minute
		_, err := lifecycle.Restore(t.Context(), s.bucket, s.newDisk(), lifecycle.RestoreOptions{Time: began})
		if !errors.Is(err, sheaf.ErrNoBackup) || !strings.Contains(err.Error(), "is of 2000-01-01T00:00:59") {
			t.Errorf("restore of a time before the oldest point: got %v", err)
		}
		s.wantWhole()
		s.wantNoLeftovers()
	})
}

// wantNoLeftovers checks that the points name all pieces. No object of these tests has two.
func (s *site) wantNoLeftovers() {
	s.Helper()
	named := map[string]bool{}
	for _, p := range s.points() {
		for key := range p.Objects {
			named["data/"+key+".0"] = true
			named["data/"+p.Store.String()+"/"+key+".0"] = true
		}
	}
	for piece := range s.objects(s.bucket, "data/") {
		if !named[piece] {
			s.Errorf("no point names %s", piece)
		}
	}
}

func TestEraseSaysUntilWhenTheBackupHoldsTheData(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk)
		p.vote("ann", 3, time.Second)
		old := s.objects(s.bucket, "data/")
		must(t, p.in.Erase(t.Context()))
		const want = "s3://bucket/votes holds the erased data until 2000-01-09T02:00"
		if got := p.warnings(api.ProblemAdvice); !strings.Contains(got, want) {
			t.Errorf("got the advice %q, want %q", got, want)
		}
		p.close()

		// The program starts once a day, and is idle when the week ends.
		for range 6 {
			<-time.After(24*time.Hour - 10*time.Second)
			p = s.start(disk)
			<-time.After(10 * time.Second)
			p.close()
		}
		<-time.After(24*time.Hour - time.Minute)
		s.start(disk)
		<-time.After(10 * time.Second)
		if oldest := s.points()[0]; oldest.Time.Day() != 1 {
			t.Errorf("within the week, the oldest point is of %v", oldest.Time)
		}
		<-time.After(2 * time.Minute)
		for piece := range s.objects(s.bucket, "data/") {
			if old[piece] > 0 {
				t.Errorf("the backup still has %s", piece)
			}
		}
		s.wantBackedUp(newest(), "ann", 3)
	})
}

func TestDamagedObjectOfTheStoreEntersNoBackup(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk)
		p.vote("ann", 1, time.Second)
		dead := p.link.Add(backendtest.Rule{})
		p.vote("bob", 1, time.Second)
		_, rec, err := ledger.OpenReader(t.Context(), disk)
		must(t, err)
		segment := rec.Segments[len(rec.Segments)-1]
		data, err := disk.Get(t.Context(), segment.Object(), backend.Range{})
		must(t, err)
		data[segment.Offset+segment.Size/2] ^= 1
		must(t, disk.Put(t.Context(), segment.Object(), data))
		p.link.Remove(dead)
		<-time.After(time.Minute)
		p.wantWarning("sheaf verify")
		s.wantWhole()
		s.wantBackedUp(newest(), "ann", 1)
	})
}
