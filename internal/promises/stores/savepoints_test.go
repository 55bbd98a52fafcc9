//go:build slow

package stores_test

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// This file covers the savepoints that Sheaf makes by itself.

const overAWeek = 8 * 24 * time.Hour

// oldestPin returns the oldest savepoint whose name has a prefix, and false if there is none.
func oldestPin[E, S any](t *testing.T, in *sheaf.Instance[string, E, S], prefix string) (backend.Pin, bool) {
	pins, err := in.Pins(t.Context())
	must(t, err)
	pins = slices.DeleteFunc(pins, func(p backend.Pin) bool { return !strings.HasPrefix(p.Name, prefix) })
	if len(pins) == 0 {
		return backend.Pin{}, false
	}
	return slices.MinFunc(pins, func(a, b backend.Pin) int { return cmp.Compare(a.Seq, b.Seq) }), true
}

// wantSavepointForAWeek checks that a closed market still has the states of version 1, and that these expire.
func (m trader) wantSavepointForAWeek(c sheaf.Config, s setting) {
	const name = "before-version-2"
	t := m.t
	m = m.open(t.Context(), c)
	pin, found := oldestPin(t, m.in, name)
	if !found || pin.Incomplete != s.hasJournal() {
		t.Fatalf("the savepoint %s: got %+v, want one that is incomplete only with a journal", name, pin)
	}
	want := map[string]string{
		"Bench/dictates": "drafted in minute 0",
		"Bench/attends":  "forwarded",
		"Bench/notified": "sent in minute 0",
	}
	if !pin.Incomplete {
		want["Bench/desk of first"] = "closed first"
		want["Bench/payer"] = "booked first"
		want["Bench/doomed"] = "booked first"
	}
	scan := m.in.At(t.Context(), pin.Epoch)
	got := map[string]string{}
	for key, state := range scan.All() {
		if b := state.Of.Bench; b != nil && len(b.Log) > 0 {
			got[key] = strings.Join(b.Log, "; ")
		}
	}
	must(t, scan.Err())
	wantSame(t, name, got, want)
	must(t, m.in.Close(t.Context()))

	pass(overAWeek)
	m = m.open(t.Context(), c)
	pass(2 * time.Minute)
	if pin, found := oldestPin(t, m.in, name); found {
		t.Errorf("after a week: got the savepoint %+v, want none", pin)
	}
	must(t, m.in.Close(t.Context()))
}

// TestReleasedRisenStoreContinues covers a store that two releases have written: v0.8.0 has left the raffle, and a
// later one has raised its format. The savepoint of that rise, and the pending work, still have the older form.
func TestReleasedRisenStoreContinues(t *testing.T) {
	t.Parallel()
	releasetest.Script{Name: "risen", Since: "v0.9.0", Virtual: true, Write: writeRisen, Continue: continueRisen}.Run(t)
}

func writeRisen(t *testing.T, dir string) {
	must(t, releasetest.Unpack(releasetest.Archive("v0.8.0", "raffle"), dir))
	passUntil(restart)
	in := openRaffles(t, dir)
	must(t, entity.Tell(t.Context(), in, "autumn", openRaffle{}))
	if pin, _ := oldestPin(t, in, "before-format-"); pin.Until == 0 {
		t.Fatalf("the rise has left no savepoint that expires: %+v", pin)
	}
}

func continueRisen(t *testing.T, dir, _ string) {
	verifiedStore(t, dir)
	in := openRaffles(t, dir)
	pin, _ := oldestPin(t, in, "before-format-")
	scan := in.At(t.Context(), pin.Epoch)
	keys := slices.Collect(maps.Keys(maps.Collect(scan.All())))
	must(t, scan.Err())
	if want := []string{"Raffle/spring"}; !slices.Equal(keys, want) {
		t.Errorf("the savepoint %q has %q, want %q", pin.Name, keys, want)
	}

	passUntil(restart + 3*time.Hour + time.Minute) // all timers are due
	wantSame(t, "the raffles", raffleLogs(t, in), map[string]string{
		"Raffle/spring": "equal: true; cancelled: true, true",
		"Raffle/autumn": "closed",
	})
}
