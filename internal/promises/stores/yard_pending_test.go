//go:build slow

package stores_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/admin/lifecycle"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/testkit/worktest"
)

// pendingIn returns the items of all pending lists in the newest epoch of a store.
func pendingIn(t *testing.T, store string) (all []*pending.Item) {
	t.Helper()
	must(t, lifecycle.InStore(t.Context(), backend.Local(store), lifecycle.Beside, func(s *lifecycle.Store) error {
		scanner := scan.Scanner{Objects: s.Objects, Reviews: true}
		return scanner.Scan(t.Context(), s.Newest, func(x *pending.Item) error {
			all = append(all, x)
			return nil
		})
	}))
	return all
}

func hasItemIn(all []*pending.Item, place string) bool {
	return slices.ContainsFunc(all, func(x *pending.Item) bool { return worktest.CaseOf(&x.Stored) == place })
}

// wantWorkOfEveryKind checks that a crashed yard has an item in each place, and of each special sort.
func wantWorkOfEveryKind(t *testing.T, store string) {
	t.Helper()
	all := pendingIn(t, store)
	for _, place := range worktest.Cases() {
		if place != "passing" && !hasItemIn(all, place) { // for that, see TestReleasedReviewContinues
			t.Errorf("no item is %s", place)
		}
	}

	isUndoing := func(x *pending.Item) bool {
		return x.From == pending.RunningStep && x.Wait().Flags.Has(pending.Compensates)
	}
	for key, is := range map[string]func(*pending.Item) bool{
		"Bench/undoes":       isUndoing,
		"Bench/doubts":       isUndoing,
		"Bench/races":        isUndoing,
		"Bench/promises":     func(x *pending.Item) bool { return x.Call != "" },
		"Bench/stuck holder": func(x *pending.Item) bool { return x.From == pending.Holder && x.Fault != "" },
		"Bench/undone":       func(x *pending.Item) bool { return x.Fault != "" },
		"Bench/kept":         func(x *pending.Item) bool { return x.Wait().Kept != "" },
		"Bench/anew":         func(x *pending.Item) bool { return x.Fault != "" },
		"Bench/consigner":    func(x *pending.Item) bool { return x.Head.Form == pending.Refusal && x.Fault != "" },
	} {
		if !slices.ContainsFunc(all, func(x *pending.Item) bool { return x.Key == key && is(x) }) {
			t.Errorf("%s lacks the item that it stands for", key)
		}
	}
}

// wantOnlyLastingWork checks that a finished yard has only its schedule, and the ends of its sagas.
func wantOnlyLastingWork(t *testing.T, store string) {
	t.Helper()
	var got []string
	for _, x := range pendingIn(t, store) {
		if !strings.HasPrefix(x.Key, "Repair/") || x.Sort() != pending.Timer {
			got = append(got, x.Key+": "+x.Name)
		}
	}
	slices.Sort(got)
	if want := []string{"Bench/timers: jot"}; !slices.Equal(got, want) {
		t.Errorf("pending in the end: got %q, want %q", got, want)
	}
}

// wantPacks checks that the newest point of a continuous backup has objects in packs.
func wantPacks(t *testing.T, location string) {
	t.Helper()
	if !hasPacks(t, location) {
		t.Error("the newest point has nothing in a pack")
	}
}

func hasPacks(t *testing.T, location string) bool {
	t.Helper()
	archive, err := backend.Local(location).OpenReader(t.Context())
	must(t, err)
	defer archive.Close()
	points, err := lifecycle.Points(t.Context(), archive.Objects())
	must(t, err)
	return len(points) > 0 && len(points[len(points)-1].Packed) > 0
}
