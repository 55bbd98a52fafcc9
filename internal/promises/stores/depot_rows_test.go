//go:build slow

package stores_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/ledger"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/vnode"
)

const (
	cursorsFile = "cursors.json"
	cursorsRow  = 55 // the row after which the saved cursors go on
)

func numbersUpTo(last int) (all []int) {
	for n := 1; n <= last; n++ {
		all = append(all, n)
	}
	return all
}

// cratesInTheEnd returns the numbers of the crates in the hall.
func cratesInTheEnd() []int {
	isCleaned := func(n int) bool { return n < firstKept || n <= sealedCrates && n%10 == 0 }
	return slices.DeleteFunc(numbersUpTo(lastCrates), isCleaned)
}

// wantPages checks that each of some entities has rows outside its state.
func wantPages(t *testing.T, store string, keys ...string) {
	t.Helper()
	pages := map[string]int{}
	must(t, lifecycle.InStore(t.Context(), backend.Local(store), lifecycle.Beside, func(s *lifecycle.Store) error {
		return ledger.Export(t.Context(), s.Objects, s.Newest, func(_ vnode.ID, e vnode.Entry) error {
			if rows.IsPage(e.Key) {
				pages[string(rows.Owner(e.Key))]++
			}
			return nil
		})
	}))
	for _, key := range keys {
		if pages[key] == 0 {
			t.Fatalf("%s has no page: the store has %v", key, pages)
		}
	}
}

// wantCrates checks that each collection of a bench has just the crates with these numbers.
func (f foreman) wantCrates(id string, numbers []int) {
	wantRows(f, arrivals, id, numbers, func(n int) entity.Seq { return entity.Seq(n) })
	wantRows(f, byName, id, numbers, nameOfCrate)
	highestFirst := slices.Clone(numbers)
	slices.Reverse(highestFirst)
	wantRows(f, byDepth, id, highestFirst, func(n int) int64 { return int64(-n) })
}

func wantRows[K ~string | ~int | ~int64](
	f foreman, c *entity.Collection[Bench, K, crate], id string, numbers []int, keyOf func(int) K,
) {
	var got []int
	for row, err := range entity.Read(f.t.Context(), f.in, c, id, entity.Span[K]{}) {
		must(f.t, err)
		n := row.Value.Number
		if row.Key != keyOf(n) || row.Value != crateOf(n) {
			f.t.Errorf("%s: the row %v is %+v", id, row.Key, row.Value)
		}
		got = append(got, n)
	}
	if !slices.Equal(got, numbers) {
		f.t.Errorf("%s, rows with keys of type %T: got the crates %v, want %v", id, keyOf(0), got, numbers)
	}
}

// saveCursors keeps what a follower of the hall has, and one of the bench that is to be deleted.
func (f foreman) saveCursors(dir string) {
	cursors := map[string]string{}
	for _, id := range []string{"hall", "scrapped"} {
		for row, err := range entity.Read(f.t.Context(), f.in, arrivals, id, entity.Span[entity.Seq]{}) {
			must(f.t, err)
			if row.Key == cursorsRow {
				cursors[id] = row.Cursor
			}
		}
	}
	text, err := json.MarshalIndent(cursors, "", "\t")
	must(f.t, err)
	must(f.t, os.WriteFile(filepath.Join(dir, cursorsFile), text, 0o666))
}

// wantCursors checks that the saved cursors still mean the same.
func (f foreman) wantCursors(dir string) {
	text, err := os.ReadFile(filepath.Join(dir, cursorsFile))
	must(f.t, err)
	var cursors map[string]string
	must(f.t, json.Unmarshal(text, &cursors))

	if got, err := f.crateAfter("hall", cursors["hall"]); got != cursorsRow+1 || err != nil {
		f.t.Errorf("after the cursor of the hall: got the crate %d and the error %v, want %d", got, err, cursorsRow+1)
	}
	if _, err := f.crateAfter("scrapped", cursors["scrapped"]); !errors.Is(err, entity.ErrGap) {
		f.t.Errorf("after the cursor of a deleted entity: got %v, want %v", err, entity.ErrGap)
	}
}

// crateAfter returns the number of the first crate that a follower gets.
func (f foreman) crateAfter(id, cursor string) (int, error) {
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	defer cancel()
	for row, err := range entity.Follow(ctx, f.in, arrivals, id, cursor) {
		return row.Value.Number, err
	}
	return 0, errors.New("the log has ended")
}
