//go:build slow

package continuous_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/backend/backendtest"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

func TestDamagedStoreNeverOverwritesItsBackup(t *testing.T) {
	slowtest.Costly(t)
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk)
		p.vote("ann", 1, time.Minute)
		_, rec, err := ledger.OpenReader(t.Context(), disk)
		must(t, err)
		segment := rec.Segments[len(rec.Segments)-1]
		data, err := disk.Get(t.Context(), segment.Object(), backend.Range{})
		must(t, err)
		data[segment.Offset+segment.Size/2] ^= 1
		must(t, disk.Put(t.Context(), segment.Object(), data))
		<-time.After(24 * time.Hour)
		p.wantWarning("sheaf heal")
		s.wantWhole()
	})
}

func TestAgeCountsRepliesThatOnlyTheJournalHas(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		p := s.start(s.newDisk(), func(p *program) {
			p.cfg.State.FastReplies = true
			p.cfg.State.RecordsPerSecond = 0.02
		})
		p.vote("ann", 1, 2*time.Minute)
		p.wantUpToDate()

		// The budget allows records only for the first of these, and the age tells how many came later.
		p.vote("ann", 30, time.Second)
		lacking := int(p.in.Status().Backup.Age.Round(time.Second) / time.Second)
		if lacking < 10 {
			t.Errorf("the age is only %d s", lacking)
		}
		s.wantBackedUp(newest(), "ann", 31-lacking)
		<-time.After(time.Minute)
		p.wantUpToDate()
	})
}

func TestOldPointsGoIfTheLocationCannotEvenTakeAName(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk)
		p.vote("ann", 30, time.Second)
		p.close()
		<-time.After(time.Hour)
		s.start(disk, func(p *program) { p.link.Add(backendtest.Rule{Op: backendtest.Put, Err: backend.ErrFull}) })
		<-time.After(10 * time.Second)
		if n := len(s.points()); n > 2 {
			t.Errorf("%d points are left", n)
		}
		s.wantWhole()
	})
}
