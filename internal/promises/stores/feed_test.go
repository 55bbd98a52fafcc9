//go:build slow

package stores_test

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/testkit/releasetest"
)

// The first app passes on the numbers from 1, six in each epoch. These constants say how far each step had come at the crash.
const (
	perEpoch = 6
	followed = 2 * perEpoch // the second app has sealed these
	parked   = 3 * perEpoch // wait in a parcel
	emitted  = 4 * perEpoch // wait in a segment
)

// TestReleasedFeedContinues covers a feed that its reader has read by half.
func TestReleasedFeedContinues(t *testing.T) {
	t.Parallel()
	releasetest.Script{Name: "feed", Virtual: true, Write: writeFeed, Continue: continueFeed}.Run(t)
}

func keyOfNumber(n int) string { return fmt.Sprint("key-", n%3) }

// openFirst opens the app that emits its events. It returns a function that seals the epoch that ends with a number.
func openFirst(t *testing.T, dir string) (_ *sheaf.Instance[string, int, int], seal func(last int)) {
	numbers := sheaf.NewOutput[int]("numbers")
	in, err := sheaf.Open(t.Context(), smallStore(filepath.Join(dir, "first")), sheaf.App[string, int, int]{
		Name: "first", KeyOf: keyOfNumber,
		Update:  func(t *sheaf.Turn, count *int, n int) error { *count++; numbers.Emit(t, n); return nil },
		Outputs: []sheaf.Outlet{numbers.ToFeed()},
	})
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	input, err := in.Resumable(t.Context(), "input")
	must(t, err)
	return in, func(last int) {
		for n := last - perEpoch + 1; n <= last; n++ {
			must(t, input.Send(t.Context(), uint64(n), n))
		}
		must(t, input.Flush(t.Context()))
	}
}

// openSecond opens the app that keeps the messages of the first app in lists.
func openSecond(t *testing.T, dir string) *sheaf.Instance[string, int, []int] {
	in, err := sheaf.Open(t.Context(), smallStore(filepath.Join(dir, "second")), sheaf.App[string, int, []int]{
		Name: "second", KeyOf: keyOfNumber,
		Update: func(_ *sheaf.Turn, list *[]int, n int) error { *list = append(*list, n); return nil },
	})
	must(t, err)
	t.Cleanup(func() { releasetest.Crash(in) })
	return in
}

func follow(t *testing.T, dir string, second *sheaf.Instance[string, int, []int]) {
	_, err := second.Follow(t.Context(), "numbers", sheaf.NewOutput[int]("numbers").FromStore(backend.Local(filepath.Join(dir, "first"))))
	must(t, err)
}

func writeFeed(t *testing.T, dir string) {
	first, seal := openFirst(t, dir)
	second := openSecond(t, dir)
	follow(t, dir, second)
	seal(perEpoch)
	pass(10 * time.Second) // the first app learns the reader's position
	seal(followed)
	must(t, second.Settle(t.Context()))
	releasetest.Crash(second)
	seal(parked)
	pass(time.Minute)
	seal(emitted)
	releasetest.Crash(first)
}

func continueFeed(t *testing.T, dir, _ string) {
	if rec := verifiedStore(t, filepath.Join(dir, "first")); len(rec.Parcels) == 0 || rec.Outputs[0].Parked >= rec.Epoch {
		t.Fatalf("the first store has the outputs %+v at epoch %d, want messages in a parcel and in a segment", rec.Outputs, rec.Epoch)
	}
	rose := rises(t, filepath.Join(dir, "second"))
	second := openSecond(t, dir)
	wantLists := func(when string, last int) {
		t.Helper()
		want := map[string][]int{}
		for n := 1; n <= last; n++ {
			want[keyOfNumber(n)] = append(want[keyOfNumber(n)], n)
		}
		if got := scanned(t, second); !maps.EqualFunc(got, want, slices.Equal) {
			t.Errorf("lists %s:\ngot  %v\nwant %v", when, got, want)
		}
	}
	wantLists("at the start", followed)

	follow(t, dir, second)
	pass(10 * time.Second)
	wantLists("before the first app runs", emitted)

	first, seal := openFirst(t, dir)
	seal(emitted) // it counts already

	// The reader may go back to its savepoint, so the first app keeps the later messages until that has gone.
	if rose {
		pass(10 * time.Second)
		if len(verifiedStore(t, filepath.Join(dir, "first")).Parcels) == 0 {
			t.Error("the first store has dropped the messages that the reader's savepoint lacks")
		}
		must(t, second.Unpin(t.Context(), savepointOfTheRise()))
		pass(10 * time.Second)
	}
	seal(emitted + perEpoch)
	pass(10 * time.Second)
	wantLists("at the end", emitted+perEpoch)
	must(t, first.Close(t.Context()))
	if rec := verifiedStore(t, filepath.Join(dir, "first")); len(rec.Parcels) > 0 {
		t.Errorf("the first store still has the parcels %v, which the reader has sealed", rec.Parcels)
	}
}
