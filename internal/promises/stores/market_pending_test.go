//go:build slow

package stores_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

// itemTest reports whether an item is of some special sort.
type itemTest func(*pending.Item) bool

func hasRole(role pending.Role) itemTest {
	return func(x *pending.Item) bool { return x.Role() == role }
}

func hasFlag(flag pending.Flags) itemTest {
	return func(x *pending.Item) bool { return x.Wait().Flags.Has(flag) }
}

func hasSort(sort pending.Sort) itemTest {
	return func(x *pending.Item) bool { return x.Sort() == sort }
}

func hasFault(x *pending.Item) bool { return x.Fault != "" }

func isBoth(first, second itemTest) itemTest {
	return func(x *pending.Item) bool { return first(x) && second(x) }
}

// specimen is the item for which a bench stands.
type specimen struct {
	bench string
	is    itemTest
}

func (s specimen) matches(x *pending.Item) bool { return x.Key == "Bench/"+s.bench && s.is(x) }

func sealedSpecimens() []specimen {
	writingDraft := isBoth(hasRole(pending.AsDraft), hasFlag(pending.Writes))
	readsFor := func(root string) itemTest {
		return func(x *pending.Item) bool { return x.Role() == pending.AsDraft && x.Root() == "Bench/"+root }
	}
	progress := func(x *pending.Item) pending.Progress { return pending.ParseProgress(x.Head.Progress) }
	return []specimen{
		{"desk of waits", hasRole(pending.AsRoot)},
		{"payer", writingDraft},
		{"armed", writingDraft},
		{"doomed", writingDraft},
		{"rolled back", writingDraft},
		{"waiting broker", isBoth(hasRole(pending.AsJoiner), hasSort(pending.Holding))},
		{"held for bolt", isBoth(hasRole(pending.AsJoiner), hasSort(pending.Queued))},
		{"held for bolt", func(x *pending.Item) bool { return len(x.Transaction().Dead) > 0 }},
		{"desk of stalls", hasRole(pending.AsReserving)},
		{"held for gear", hasRole(pending.AsReserving)},
		{"spared", hasRole(pending.AsSpared)},
		{"desk of unwanted", func(x *pending.Item) bool { return x.Transaction().IsNested }},
		{"desk of signed", hasSort(pending.Postponed)},
		{"desk of cracks", func(x *pending.Item) bool { return x.Transaction().Faults > 0 }},
		{"audited", readsFor("auditor")},
		{"audited", readsFor("other auditor")},

		{"insists", isBoth(hasSort(pending.Call), hasFlag(pending.Unsettled))},
		{"disputes", hasFlag(pending.Unsettled)},
		{"disputes", hasFault},
		{"gate", isBoth(hasFlag(pending.Compensates), hasFault)},
		{"blunders", hasFlag(pending.LacksWord)},
		{"attends", hasFlag(pending.AwaitsSignal)},
		{"held for pin", hasFlag(pending.MustOnlyRead)},
		{"tells", hasFlag(pending.Last)},
		{"began before", func(x *pending.Item) bool { return x.Wait().Versions.First == 1 }},
		{"began since", func(x *pending.Item) bool { return x.Wait().Versions.Needed == 2 }},

		{"dictates", func(x *pending.Item) bool { return progress(x).Reporter.Reports > 0 }},
		{"armed", func(x *pending.Item) bool { return progress(x).Pause > 0 }},
		{"lobby", hasSort(pending.Presence)},
		{"held for key", func(x *pending.Item) bool { return x.Sort() != pending.Presence && x.Head.Guest != "" }},
	}
}

// lastSpecimens are those of [lastMarketErrands].
func lastSpecimens() []specimen {
	return []specimen{
		{"contested", hasRole(pending.AsDraft)},
		{"contested", isBoth(hasRole(pending.AsJoiner), hasSort(pending.Queued))},
	}
}

// wantMarketOfEveryKind checks that a crashed market and its backups have what the script is about.
func wantMarketOfEveryKind(t *testing.T, dir string, s setting) {
	want := sealedSpecimens()
	stores := []string{fromCrash.copy(t, dir), fromBackup.copy(t, dir)}
	if !s.hasJournal() {
		want = append(want, lastSpecimens()...)
		stores = append(stores, s.configAfter(t, lostBackup, dir).State.Path)
	}
	for i, store := range stores {
		all := pendingIn(t, store)
		for j, sought := range want {
			if !slices.ContainsFunc(all, sought.matches) {
				t.Errorf("store %d lacks specimen %d, in %s", i, j, sought.bench)
			}
		}
	}

	if clock := verifiedStore(t, stores[0]).KeyClock; clock.Behind == 0 {
		t.Errorf("the clock of keys has not stood during the outage: %+v", clock)
	}
	if files, err := filepath.Glob(filepath.Join(stores[0], mirrorFolder, "*.db-wal")); len(files) == 0 {
		t.Errorf("the store has no mirror with a log: %v", err)
	}
	if s == withTables {
		wantTables(t, openMarket(t.Context(), t, s.config(t, stores[0]), newSupplier(t)).in)
	}
}

// wantOnlyTheSchedule checks that nothing else is pending in a finished market.
func wantOnlyTheSchedule(t *testing.T, store string) {
	t.Helper()
	var left []string
	for _, x := range pendingIn(t, store) {
		left = append(left, fmt.Sprint(x.Key, ": ", x.Sort()))
	}
	if want := []string{"Bench/payer: schedule"}; !slices.Equal(left, want) {
		t.Errorf("pending in the end: got %q, want %q", left, want)
	}
}
