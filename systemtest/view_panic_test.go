//go:build slow

package systemtest_test

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"github.com/sheaf-go/sheaf/view"
)

// mustBePositive is a filter that panics.
func mustBePositive(_ string, n int64) bool {
	if n < 0 {
		panic("a debt")
	}
	return true
}

func byPositiveParity(k string, n int64) (string, int64, bool) {
	mustBePositive(k, n)
	return byParity(k, n)
}

// wantLeftOut checks that a view and its instance name all parts, or have nothing to say without any.
func wantLeftOut(t *testing.T, in *tallyInstance, v *tallyView, parts ...string) {
	t.Helper()
	st, problems := v.Status(), in.Status().Problems
	if st.Err != nil || len(problems) != min(len(parts), 1) || (st.LeftOut == nil) != (len(parts) == 0) {
		t.Fatalf("got the error %v, left out %v, and the problems %v; want %q", st.Err, st.LeftOut, problems, parts)
	}
	for _, part := range parts {
		if !strings.Contains(st.LeftOut.Error(), part) || !strings.Contains(problems[0].Err.Error(), part) {
			t.Errorf("got %v, and the problem %v; want %q in both", st.LeftOut, problems[0].Err, part)
		}
	}
}

func TestPanicOfAnIndexCostsOneKeyItsPlace(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		p, v := producer(t, in, "p"), valueOf(view.Of(t.Context(), in, nil))(t)
		sound, faulty := view.NewIndex(v, byParity), view.NewIndex(v, byPositiveParity)
		change := func(events ...event) map[string]int64 {
			send(t, p, events...)
			flush(t, p)
			return synced(t, v)
		}
		change(event{Key: "bad", Add: 2}, event{Key: "good", Add: 2})
		states := change(event{Key: "bad", Add: -4}, event{Key: "good", Add: 2})
		wantTallies(t, "the view", states, map[string]int64{"bad": -2, "good": 4})
		if got := fmt.Sprint(pagedKeys(t, sound, "0"), pagedKeys(t, faulty, "0")); got != "[good bad] [good]" {
			t.Errorf("the two indexes list %s", got)
		}
		wantLeftOut(t, in, v, "the index of view_panic_test.go:", `key "bad" at view_panic_test.go:`, "a debt")

		wantListing(t, faulty, change(event{Key: "bad", Add: 3}))
		wantLeftOut(t, in, v)

		// A new index meets a bad key at once, and its problem ends with its view.
		change(event{Key: "bad", Add: -2})
		other := valueOf(view.Of(t.Context(), in, nil))(t)
		valueOf(0, v.Close())(t)
		wantLeftOut(t, in, other)
		view.NewIndex(other, byPositiveParity)
		wantLeftOut(t, in, other, `"bad"`)
	})
}

func TestStatusOfManyBadKeysIsShortAndEndsWithTheLast(t *testing.T) {
	t.Parallel()
	const keys = 10_000
	for name, count := range map[string]string{"filter": ": at least 16", "index": ": 10000"} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *store) {
				core, logged := observer.New(zap.WarnLevel)
				cfg := small()
				cfg.Log, cfg.State.VnodeCapacity = zap.New(core), 2
				in := s.open(cfg, tallies())
				p := producer(t, in, "p")
				add := func(from, to int, n int64) {
					for i := from; i < to; i++ {
						send(t, p, event{Key: fmt.Sprint(i), Add: n})
					}
					flush(t, p)
					quiet(100 * time.Millisecond)
				}
				add(0, keys, -1)
				filter := map[string]func(string, int64) bool{"filter": mustBePositive}[name]
				v := valueOf(view.Of(t.Context(), in, filter))(t)
				index := view.NewIndex(v, byPositiveParity)
				wantLeftOut(t, in, v, "the "+name, count)

				add(0, keys-1, 2)
				wantLeftOut(t, in, v, `key "9999"`, "change: 1")
				add(keys-1, keys, 2)
				wantLeftOut(t, in, v)
				listed := len(valueOf(index.Page("1", "", keys))(t).Rows)
				if listed != keys || logged.Len() != 1 {
					t.Errorf("the index lists %d keys, and the log has %d warnings", listed, logged.Len())
				}
			})
		})
	}
}

func TestRankThatIsNoNumberComesFirst(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		in := s.open(small(), tallies())
		p, v := producer(t, in, "p"), valueOf(view.Of(t.Context(), in, nil))(t)
		index := view.NewIndex(v, func(_ string, n int64) (string, float64, bool) {
			return "", math.Sqrt(float64(n)), true
		})
		for _, events := range [][]event{
			{{Key: "a", Add: 4}, {Key: "b", Add: -1}, {Key: "c", Add: -1}, {Key: "d", Add: -1}},
			{{Key: "c", Add: 2}},
		} {
			send(t, p, events...)
			flush(t, p)
			synced(t, v)
		}
		got, cursor := "", ""
		for range 4 {
			page := valueOf(index.Page("", cursor, 1))(t)
			got, cursor = got+page.Rows[0].Key, page.Next
		}
		if got != "bdca" || cursor != "" {
			t.Errorf("got the keys %s and the cursor %q, want bdca and none", got, cursor)
		}
	})
}
