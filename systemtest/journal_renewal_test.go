//go:build slow

package systemtest_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	stored "github.com/sheaf-go/sheaf/internal/journal"
	"github.com/sheaf-go/sheaf/internal/testkit/slowtest"
)

// wantNewJournal waits until the warning has gone. An answer must then need no epoch, and outlive a crash.
func (m *machine) wantNewJournal(in *tallyInstance, p *tallyProducer, tally int64) {
	m.t.Helper()
	quiet(2 * time.Minute)
	healthy(m.t, in)
	m.sealNothing()
	wantAnswer(m.t, p, event{Key: "a", Add: 1}, tally)
	m.losePower(in)
	m.wantTally(tally)
}

func TestJournalThatVanishesIsMadeAgain(t *testing.T) {
	slowtest.Costly(t)
	if runtime.GOOS == "windows" {
		t.Skip("NOT TESTED: Windows does not let open files vanish")
	}
	t.Parallel()
	for _, pattern := range []string{"[^.]*", "journal", "journal/0", "journal/1", "journal/writer-*"} {
		dir, crashed := t.TempDir(), t.TempDir()
		synctest.Test(t, func(t *testing.T) {
			in := valueOf(sheaf.Open(t.Context(), withJournal(dir), answering()))(t)
			defer abort(in)
			p := answerTwice(t, in)
			for _, name := range valueOf(filepath.Glob(filepath.Join(dir, pattern)))(t) {
				valueOf(0, os.RemoveAll(name))(t)
			}
			_ = problem(t, in, stored.Writing)
			wantAnswer(t, p, event{Key: "a", Add: 1}, 3)
			quiet(time.Minute)
			healthy(t, in)

			// As in answerTwice, an earlier request for an epoch may still hurry one.
			wantAnswer(t, p, event{Key: "a"}, 3)
			synctest.Wait()
			flush(t, in)
			synctest.Wait()

			sealed := in.Status().Epoch
			wantAnswer(t, p, event{Key: "a", Add: 1}, 4)
			if synctest.Wait(); in.Status().Epoch != sealed {
				t.Errorf("%s: the answer has waited for an epoch", pattern)
			}
			valueOf(0, os.CopyFS(crashed, os.DirFS(dir)))(t)
			again := valueOf(sheaf.Open(t.Context(), withJournal(crashed), answering()))(t)
			wantTallies(t, pattern, live(t, again), map[string]int64{"a": 4})
			closeAll(t, again)
		})
	}
}

func TestCloseLeavesAStoreThatOpensAlthoughItsJournalHasVanished(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		in := m.start(answering())
		answerTwice(t, in)
		m.disk.MoveAway()
		closeAll(t, in)
		m.wantTally(2)
	})
}

func TestJournalIsMadeAgainAfterAFailedSync(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		in := m.start(answering())
		p := answerTwice(t, in)
		m.mount.FailSync()
		wantAnswer(t, p, event{Key: "a", Add: 1}, 3)
		_ = problem(t, in, stored.Writing)
		m.wantNewJournal(in, p, 4)
	})
}

func TestProgramStartsWithoutRoomForAJournal(t *testing.T) {
	t.Parallel()
	for _, crashed := range []bool{false, true} {
		onMachine(t, 1, func(t *testing.T, m *machine) {
			in := m.start(answering())
			if answerTwice(t, in); crashed {
				m.losePower(in)
			} else {
				closeAll(t, in)
			}

			m.disk.SetFull(true)
			in = m.start(answering())
			p := producer(t, in, "p")
			wantAnswer(t, p, event{Key: "a", Add: 1}, 3)
			quiet(time.Hour)
			if err := problem(t, in, stored.Writing); stored.IDOf(m.opened().Newest) != 0 {
				t.Errorf("the store names a journal, beside the warning %q", err)
			}
			m.disk.SetFull(false)
			m.wantNewJournal(in, p, 4)
		})
	}
}

func TestErasingNeedsNoRoomForAJournal(t *testing.T) {
	onDisk(t, func(t *testing.T, m *machine) {
		m.disk.SetFull(true)
		m.cfg.State.EraseAfter = 720 * time.Hour
		in := m.start(answering())
		wantAnswer(t, producer(t, in, "p"), event{Key: "a", Add: 1}, 1)
		valueOf(0, in.Erase(t.Context()))(t)
	})
}

// damageNote changes a bit of the note that has a key.
func (m *machine) damageNote(key string) {
	m.t.Helper()
	f := valueOf(m.disk.Mount(nil).Open("0", true))(m.t)
	data := valueOf(io.ReadAll(io.NewSectionReader(f, 0, valueOf(f.Size())(m.t))))(m.t)
	at := bytes.Index(data, []byte(key))
	if at < 0 {
		m.t.Fatalf("no note has the key %q", key)
	}
	valueOf(f.WriteAt([]byte{data[at] ^ 1}, int64(at)))(m.t)
	valueOf(0, f.Sync())(m.t)
}

func TestOnlyDamageToNotesThatAreNeededStopsAStart(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		sealed, idle bool
		refused      bool
	}{
		"later frames say that it is replaced": {sealed: true},
		"an idle program says so":              {sealed: true, idle: true},
		"no epoch has it":                      {refused: true},
	} {
		t.Run(name, func(t *testing.T) {
			onMachine(t, 1, func(t *testing.T, m *machine) {
				in := m.start(answering())
				p := answerTwice(t, in)
				wantAnswer(t, p, event{Key: "damaged", Add: 7}, 7)
				wantAnswer(t, p, event{Key: "a", Add: 1}, 3)
				if c.sealed {
					flush(t, in)
				}
				want := map[string]int64{"a": 3, "damaged": 7}
				if c.idle {
					quiet(3 * time.Second)
				} else {
					want["a"]++
					wantAnswer(t, p, event{Key: "a", Add: 1}, want["a"])
				}
				m.losePower(in)
				m.damageNote("damaged")

				in, err := m.tryStart(answering())
				if c.refused != errors.As(err, new(*backend.CorruptError)) {
					t.Fatalf("got %v, want it refused: %v", err, c.refused)
				}
				if !c.refused {
					wantTallies(t, "after the crash", live(t, valueOf(in, err)(t)), want)
				}
			})
		})
	}
}
