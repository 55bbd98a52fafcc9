//go:build slow

package systemtest_test

import (
	"errors"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// shapeless is a codec of the program's own.
type shapeless struct{ sheaf.Codec[int64] }

func TestNewVersionRewritesOnlyStatesThatItConverts(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		x := s.filled(tallies())
		tenfold := []sheaf.Migration{sheaf.MigrateFrom(1, func(n int64) int64 { return 10 * n })}
		for _, c := range []struct {
			name     string
			app      func(*tallyApp)
			factor   int64
			rewrites bool
		}{
			{"no step", func(a *tallyApp) { a.Version = 1 }, 1, false},
			{"a step", func(a *tallyApp) { a.Version, a.Migrations = 2, tenfold }, 10, true},
			{"an old step", func(a *tallyApp) { a.Version, a.Migrations = 3, tenfold }, 1, false},
			{"an own codec", func(a *tallyApp) { a.Version, a.StateCodec = 4, shapeless{sheaf.CBOR[int64]()} }, 1, true},
		} {
			app := tallies()
			c.app(&app)
			for k := range x.want {
				x.want[k] *= c.factor
			}
			x = x.restart(app)
			x.addTo(0, 1)
			st := x.Status()
			read, written := int64(st.Counts.SliceBytes), s.written()
			if read > st.Bytes/3 != c.rewrites || written > st.Bytes/3 != c.rewrites {
				t.Errorf("%s: %d bytes were read and %d written, of %d", c.name, read, written, st.Bytes)
			}
			x = x.restart(app)
			x.wantRight(c.name)
			_, err := s.tryTabled(tallies(), nil)
			if refusal, is := errors.AsType[*backend.VersionError](err); !is || refusal.Store != app.Version {
				t.Fatalf("%s: the first version gets %v", c.name, err)
			}
		}
		s.wantWhole()
	})
}

// The old version may start until the new one has sealed an epoch, and would then apply its notes.
func TestNewVersionWritesNoNoteBeforeItsFirstEpoch(t *testing.T) {
	t.Parallel()
	onMachine(t, 1, func(t *testing.T, m *machine) {
		app := answering()
		in := m.start(app)
		answerTwice(t, in)
		closeAll(t, in)
		app.Version = 1
		in = m.start(app)
		wantAnswer(t, producer(t, in, "p"), event{Key: "a", Add: 1}, 3)
		m.losePower(in)
		_, err := m.tryStart(answering())
		if _, refused := errors.AsType[*backend.VersionError](err); !refused {
			t.Errorf("after an answer of the new version, the old one gets %v", err)
		}
	})
}
