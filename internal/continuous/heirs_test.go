//go:build slow

package continuous_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

func (s *site) opened(disk backend.Objects) *lifecycle.Store {
	s.Helper()
	store, err := lifecycle.Open(s.Context(), disk)
	must(s, err)
	return store
}

func TestTrialIsRefusedTheBackupOfItsStoppedOriginal(t *testing.T) {
	for name, trialOf := range map[string]func(*site, backend.Objects) backend.Objects{
		"fork": func(s *site, disk backend.Objects) backend.Objects {
			trial := s.newDisk()
			_, err := lifecycle.Fork(s.Context(), lifecycle.Origin{Store: s.opened(disk)}, trial, "", nil)
			must(s, err)
			return trial
		},
		"adopted copy": func(s *site, disk backend.Objects) backend.Objects {
			trial := s.opened(s.copyOf(disk))
			_, err := trial.Ledger.Adopt(s.Context(), trial.Newest, lifecycle.NewWriter("adopt"), "sheaf")
			must(s, err)
			return trial.Objects
		},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, func(_ *testing.T, s *site) {
				disk := s.newDisk()
				p := s.start(disk)
				p.vote("ann", 1, time.Second)
				p.close()

				s.wantRefused(trialOf(s, disk), `/votes": the store does not continue backup`)

				p = s.start(disk)
				p.vote("ann", 1, time.Second)
				p.close()
				s.wantBackedUp(newest(), "ann", 2)
			})
		})
	}
}

func TestStoreWhoseLostEndWasAdoptedKeepsItsBackup(t *testing.T) {
	onSite(t, func(t *testing.T, s *site) {
		disk := s.newDisk()
		p := s.start(disk)
		p.vote("ann", 1, time.Second)
		p.close()
		p = s.start(disk, func(p *program) { p.cfg.State.Backup = "" })
		p.vote("bob", 3, time.Second)
		p.close()

		must(t, disk.Delete(t.Context(), layout.Record(s.opened(disk).Newest.Seq)))
		store := s.opened(disk)
		_, err := store.Ledger.Adopt(t.Context(), store.Newest, lifecycle.NewWriter("adopt"), "sheaf")
		must(t, err)

		p = s.start(disk)
		p.vote("ann", 1, time.Second)
		p.close()
		s.wantBackedUp(newest(), "ann", 2)
	})
}
