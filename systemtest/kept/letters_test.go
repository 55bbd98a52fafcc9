//go:build slow

package kept_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/partition/kept"
	"github.com/sheaf-go/sheaf/internal/record/repair"
)

func TestRefusalIsALetterThatIsNeverRetried(t *testing.T) {
	bubble(t, func(s *site) {
		in := s.open(tills(false))
		s.wantRejected(s.send(in, sale{Shop: "a", Cents: -1}, sale{Shop: "a", Cents: 2}), "no refunds")
		s.must(in.Close(s.within()))

		lenient := tills(false)
		lenient.Update = func(_ *sheaf.Turn, state *till, e sale) error { _ = book(&state.Sales, e, false); return nil }
		in = s.open(lenient)
		want(s.t, "the sales", s.salesOf(in, "a"), []int{2})
		s.wantText(problems(in), "dead letters in the store: 1", `for key "a" was rejected: no refunds`)
		s.must(in.Close(s.within()))
	})
}

func TestLettersOfOneOriginCrowdOutNoOther(t *testing.T) {
	bubble(t, func(s *site) {
		in := s.open(tills(false))
		s.read(in, salesLog(slices.Repeat([]sale{{Shop: "a", Cents: -1}}, 5000)))
		_ = in.Close(s.within())

		in = s.open(tills(false))
		s.salesOf(in, "a")
		junk := in.Status().Kept
		if junk.Letters > 1000 || junk.Letters+int(junk.Counted) != 5000 {
			s.t.Errorf("got %+v, want 5000 refusals, most of them only counted", junk)
		}
		s.wantText(problems(in), "only counted")
		s.wantRejected(s.send(in, sale{Shop: "a", Cents: -2}))
		want(s.t, "letters", in.Status().Kept.Letters, junk.Letters+1)
	})
}

func TestAppThatGainsRejectToGetsWhatWasKept(t *testing.T) {
	bubble(t, func(s *site) {
		in := s.open(tills(true))
		_ = s.send(in, sale{Shop: "a", Cents: -1}, sale{Shop: "b"}, sale{Shop: "b", Cents: 2})
		_ = in.Close(s.within())

		var got []int
		a := tills(true)
		a.RejectTo = sheaf.NewOutput[sheaf.DeadLetter[sale]]("letters")
		take := func(_ context.Context, m sheaf.Messages[sheaf.DeadLetter[sale]]) error {
			for _, letter := range m.All {
				got = append(got, letter.Value.Event.Cents)
			}
			return nil
		}
		a.Outputs = []sheaf.Outlet{a.RejectTo.To(sheaf.SinkFunc[sheaf.DeadLetter[sale]](take))}
		in = s.open(a)
		want(s.t, "what waited behind the fault", s.salesOf(in, "b"), []int{2})
		s.must(in.Flush(s.within()))
		want(s.t, "the problems", problems(in), "")
		s.must(in.Close(s.within()))
		want(s.t, "the letters", slices.Sorted(slices.Values(got)), []int{-1, 0})
	})
}

// stores reports whether a file of the store has a text.
func (s *site) stores(text string) (found bool) {
	s.must(filepath.WalkDir(s.dir, func(path string, _ os.DirEntry, _ error) error {
		data, _ := os.ReadFile(path) // or else it is a folder, or was just removed
		found = found || bytes.Contains(data, []byte(text))
		return nil
	}))
	return found
}

func TestEraseDropsTheLettersOfDeletedKeysAndNamesWhatWaits(t *testing.T) {
	bubble(t, func(s *site) {
		a := tills(true)
		update := a.Update
		a.Update = func(t *sheaf.Turn, state *till, e sale) error {
			if e.Cents == 99 {
				t.Delete()
			}
			return update(t, state, e)
		}
		in := s.open(a)
		_ = s.send(in,
			sale{Shop: "gone", Cents: 1}, sale{Shop: "gone", Cents: -1, Note: []byte("Quokka Crescent")},
			sale{Shop: "stays", Cents: 1}, sale{Shop: "stays", Cents: -1}, sale{Shop: "waits"})
		want(s.t, "the store has the letter", s.stores("Quokka"), true)
		s.must(s.send(in, sale{Shop: "gone", Cents: 99}))
		s.must(in.Erase(s.within()))
		want(s.t, "after erasing", s.stores("Quokka"), false)

		k := in.Status().Kept
		want(s.t, "letters, counted and waiting", []int{k.Letters, int(k.Counted), k.Waiting}, []int{1, 1, 1})
		s.wantText(problems(in), "wait for a fix, and keep their data: 1")
	})
}

// drop orders the end of kept work, as the command sheaf drop-pending does.
func (s *site) drop(selected kept.Selection) {
	s.t.Helper()
	store, err := backend.ObjectStore("file://"+s.dir, "tool").Open(s.within())
	s.must(err)
	defer store.Close()
	at, err := lifecycle.Open(s.within(), store.Objects())
	s.must(err)
	_, err = at.Ledger.Amend(s.within(), lifecycle.NewWriter("drop"), at.Newest, func(n, _ *ledger.Record) error {
		return repair.Drop(n, selected)
	})
	s.must(err)
}

func TestDropEndsOnlyWhatWasKeptBeforeIt(t *testing.T) {
	bubble(t, func(s *site) {
		in := s.open(tills(true))
		_ = s.send(in, sale{Shop: "a"}, sale{Shop: "b"})
		s.read(in, salesLog{{Shop: "a", Cents: 2}})
		_ = in.Close(s.within())

		s.drop(kept.Selection{Origin: "web", Key: "a", HasKey: true})
		in = s.open(tills(true))
		want(s.t, "what waited behind it", s.salesOf(in, "a"), []int{2})
		_ = s.send(in, sale{Shop: "a"})
		<-time.After(time.Minute)
		_ = in.Close(s.within())

		in = s.open(tills(false))
		want(s.t, "the later fault", s.salesOf(in, "a"), []int{2, 0})
		want(s.t, "another key", s.salesOf(in, "b"), []int{0})
	})
}

func TestKeyThatIsTooLongIsALetter(t *testing.T) {
	bubble(t, func(s *site) {
		in := s.open(tills(false))
		s.read(in, salesLog{{Shop: strings.Repeat("x", 70_000), Cents: 1}, {Shop: "a", Cents: 2}})
		want(s.t, "the next sale", s.salesOf(in, "a"), []int{2})
		want(s.t, "letters", in.Status().Kept.Letters, 1)
		s.wantRejected(in.Close(s.within()), "position 1")
	})
}
