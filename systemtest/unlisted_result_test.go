//go:build slow

package systemtest_test

import (
	"testing"

	"github.com/sheaf-go/sheaf"
)

// TestResultThatWaitsIsNotLost: only a program that has the result can merge the partials that wait.
func TestResultThatWaitsIsNotLost(t *testing.T) {
	t.Parallel()
	totals := func(s sheaf.Sink[count]) sheaf.App[string, event, count] {
		return counting(addCount, perKey(func(r *count, n int) { r.Total += n }, s))
	}
	bubble(t, func(t *testing.T, s *store) {
		crashApp(s, sent(s, totals(&results[count]{shut: true})))
		_, err := openApp(s, counting(addCount))
		wantType(t, err, `output "keys"`, "the app no longer has this result", "sheaf drop-output")
		_, err = openApp(s, counting(addCount, sheaf.NewOutput[count]("keys").To(&results[count]{})))
		wantType(t, err, `output "keys"`, "the app no longer has this result")
		sink := &results[count]{}
		in, err := openApp(s, totals(sink))
		if err != nil {
			t.Fatal(err)
		}
		if closeApp(t, in); len(sink.all) != 1 {
			t.Errorf("got %v, want the result that waited", sink.all)
		}
		closeApp(t, sent(s, counting(addCount)))
	})
	bubble(t, func(t *testing.T, s *store) {
		crashApp(s, sent(s, counting(addCount, sheaf.NewOutput[count]("keys").To(&results[count]{}))))
		_, err := openApp(s, totals(&results[count]{}))
		wantType(t, err, `output "keys"`, "updates emitted its messages, and now it is a result")
	})
}

// TestResultGoesOnceItsSinkHasEverything: after that, epochs are sealed without the result, so nothing waits for its sink.
func TestResultGoesOnceItsSinkHasEverything(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T, s *store) {
		closeApp(t, sent(s, counting(addCount, perKey(func(r *count, n int) { r.Total += n }, &results[count]{}))))
		crashApp(s, sent(s, counting(addCount)))
		in, err := openApp(s, counting(addCount))
		if err != nil {
			t.Fatal(err)
		}
		closeApp(t, in)
	})
}
