//go:build slow

package systemtest_test

import (
	"errors"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/record/layout"
)

// askEach runs the program for some events, each in an epoch of its own.
func (s *store) askEach(from, to int) {
	cfg := small()
	cfg.Retain = 1000
	in := s.open(cfg, tallies())
	for _, e := range serials(from, to) {
		valueOf(sheaf.Ask[sheaf.Ignored](s.t.Context(), in, e))(s.t)
	}
	closeAll(s.t, in)
}

func TestRepairOfARecordLosesLeast(t *testing.T) {
	t.Parallel()
	for _, inState := range []bool{false, true} {
		bubble(t, func(t *testing.T, s *store) {
			s.askEach(0, 5)
			segments := s.opened().Newest.Segments
			hit := segments[len(segments)-2]
			object := valueOf(s.objects.Get(t.Context(), hit.Object(), backend.Range{}))(t)
			object[len(object)-100] ^= 1 // in the record itself
			want := 5
			if inState {
				object[hit.Offset+layout.FirstFrame] ^= 1
				want = 3
			}
			valueOf(0, s.objects.Put(t.Context(), hit.Object(), object))(t)

			_, faults := s.opened().Verify(t.Context())
			harm := s.opened().HarmOf(t.Context(), faults)
			if faults == nil || harm.NewestWhole == inState || harm.LastWhole == 0 {
				t.Fatalf("damage in a state: %t; got %+v for %v", inState, harm, faults)
			}
			if inState {
				s.rewrite(lifecycle.RewriteOptions{From: lifecycle.Moment{Epoch: harm.LastWhole}})
			}
			archive := newStore(t)
			s.backUp(archive.objects, 1)
			restored, _ := archive.restored(0)
			wantTallies(t, "the backup", live(t, restored.open(small(), tallies())), talliesUpTo(want))
		})
	}
}

func TestBackupsGoOnAfterRepairOfTheEnd(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		archive := newStore(t)
		s.askEach(0, 2)
		saved := s.backUp(archive.objects, 0).Point.Last
		s.askEach(2, 5)
		adopted := func(s *store, cluster string, lost uint64) *store {
			c, end := s.clone(), s.opened().Newest.Seq
			for i := range lost {
				valueOf(0, c.objects.Delete(t.Context(), layout.Record(end-i)))(t)
			}
			o := c.opened()
			valueOf(o.Ledger.Adopt(t.Context(), o.Newest, lifecycle.NewWriter("adopt"), cluster))(t)
			return c
		}
		for name, c := range map[string]*store{
			"a whole copy":          adopted(s, "sheaf", 0),
			"another cluster":       adopted(s, "staging", 1),
			"less than the backup":  adopted(s, "sheaf", s.opened().Newest.Seq-saved+1),
			"a copy after a repair": adopted(adopted(s, "sheaf", 1), "sheaf", 0),
		} {
			_, err := lifecycle.Backup(t.Context(), c.origin(), archive.objects, lifecycle.BackupOptions{})
			if !errors.Is(err, lifecycle.ErrOccupied) {
				t.Errorf("%s: got %v, want a refusal", name, err)
			}
		}

		once := adopted(s, "sheaf", 1)
		once.askEach(5, 8)
		twice := adopted(once, "sheaf", 1)
		twice.backUp(archive.objects, 1)
		restored, _ := archive.restored(0)
		want := live(t, twice.open(small(), tallies()))
		wantTallies(t, "the backup", live(t, restored.open(small(), tallies())), want)
	})
}
