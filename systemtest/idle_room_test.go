//go:build slow

package systemtest_test

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
)

// documents is a store of states of 1,000 bytes that do not compress.
type documents struct {
	*sheaf.Instance[string, event, []byte]
	s *store
}

func (s *store) openDocuments(cfg sheaf.Config) documents {
	app := bytesApp{
		Name: "documents", KeyOf: func(e event) string { return e.Key },
		Update: func(turn *sheaf.Turn, state *[]byte, e event) error {
			var seed [32]byte
			copy(seed[:], e.Key)
			*state = make([]byte, 1000)
			_, err := rand.NewChaCha8(seed).Read(*state)
			if e.Do == del {
				turn.Delete()
			}
			return err
		},
	}
	ctx := storehook.With(s.t.Context(), func(backend.Objects) backend.Objects { return s.faults })
	in := valueOf(sheaf.Open(ctx, cfg, app))(s.t)
	s.t.Cleanup(func() { _ = in.Close(context.Background()) })
	return documents{in, s}
}

// seal writes or deletes the first keys, in epochs of a thousand.
func (d documents) seal(keys int, do verb) {
	t := d.s.t
	p, events := valueOf(d.Producer(t.Context(), "p"))(t), oneEach(map[string]int64{}, 0, keys)
	for i := range events {
		events[i].Do = do
	}
	for some := range slices.Chunk(events, 1000) {
		valueOf(p.SendBatch(t.Context(), some))(t)
		flush(t, p)
	}
}

func (d documents) room() (n int64) {
	t := d.s.t
	valueOf(0, d.s.objects.List(t.Context(), "", func(_ string, size int64) bool { n += size; return true }))(t)
	return n
}

func wantKeys(t *testing.T, what string, scan *sheaf.Scan[string, []byte], want int) {
	t.Helper()
	got := 0
	for range scan.All() {
		got++
	}
	if got != want || scan.Err() != nil {
		t.Errorf("%s: got %d keys, want %d: %v", what, got, want, scan.Err())
	}
}

func TestIdleStoreGivesBackTheRoomOfDeletedKeys(t *testing.T) {
	t.Parallel()
	const keys = 6000
	for name, c := range map[string]struct {
		memory   backend.Size
		left     int
		restarts bool
	}{
		"in memory":                  {0, 0, false},
		"in memory, after a restart": {0, 500, true},
		"in tables":                  {1 << 20, 500, false},
		"in tables, after a restart": {8 << 20, 0, true},
	} {
		bubble(t, func(t *testing.T, s *store) {
			cfg := small()
			cfg.State.Memory = c.memory
			d := s.openDocuments(cfg)
			d.seal(keys, add)
			whole := d.Status().Epoch
			d.seal(keys-c.left, del)
			if c.restarts {
				valueOf(0, d.Close(t.Context()))(t)
				d = s.openDocuments(cfg)
			}
			quiet(9 * time.Minute)
			wantKeys(t, name+", the epoch before the deletion", d.At(t.Context(), whole), keys)
			quiet(12 * time.Minute)
			if got, most := d.room(), int64(2500*c.left+100<<10); got > most {
				t.Errorf("%s: the store has %d bytes, want at most %d", name, got, most)
			}

			before := len(s.faults.Journal())
			quiet(25 * time.Minute)
			if more := s.faults.Journal()[before:]; len(more) > 0 {
				t.Errorf("%s: it goes on with the requests %+v", name, more)
			}
			valueOf(0, d.Close(t.Context()))(t)
			wantKeys(t, name, s.openDocuments(cfg).Scan(t.Context()), c.left)
			s.wantWhole()
		})
	}
}

// Such a store is never idle for a minute, and its few records push no old one out.
func TestStoreWithATrickleGivesBackTheRoomOfDeletedKeys(t *testing.T) {
	t.Parallel()
	for _, memory := range []backend.Size{0, 8 << 20} {
		bubble(t, func(t *testing.T, s *store) {
			cfg := small()
			cfg.State.Memory = memory
			d := s.openDocuments(cfg)
			d.seal(6000, add)
			d.seal(6000, del)
			for range 40 {
				quiet(50 * time.Second)
				d.seal(1, add)
			}
			if got := d.room(); got > 1<<20+200<<10 {
				t.Errorf("with a memory of %v, the store has %d bytes", memory, got)
			}
		})
	}
}

func TestIdleStoreKeepsWhatItWasToldToKeep(t *testing.T) {
	t.Parallel()
	for name, set := range map[string]func(*sheaf.Config){
		"Retain":  func(c *sheaf.Config) { c.Retain = 64 },
		"History": func(c *sheaf.Config) { c.History = time.Hour },
	} {
		bubble(t, func(t *testing.T, s *store) {
			cfg := small()
			set(&cfg)
			d := s.openDocuments(cfg)
			d.seal(3000, add)
			whole := d.Status().Epoch
			d.seal(3000, del)
			quiet(25 * time.Minute)
			wantKeys(t, "the epoch before the deletion, with "+name, d.At(t.Context(), whole), 3000)
		})
	}
}
