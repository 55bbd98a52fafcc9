//go:build slow

package sheaftest_test

import (
	"testing"
	"testing/synctest"

	"github.com/sheaf-go/sheaf"
)

// A bubble panics if a goroutine is left when its function returns, and no time passes after that.
func TestCloseLeavesNoGoroutineInABubble(t *testing.T) {
	t.Parallel()
	app := sheaf.App[string, visit, int]{
		Name: "count", KeyOf: func(v visit) string { return v.Page },
		Update: func(t *sheaf.Turn, n *int, _ visit) error {
			*n++
			sheaf.Answer(t, *n)
			return nil
		},
	}
	for range 20 {
		synctest.Test(t, func(t *testing.T) {
			in, err := sheaf.Open(t.Context(), sheaf.Config{}, app)
			if err != nil {
				t.Fatal(err)
			}
			p, err := in.Producer(t.Context(), "desk")
			if err != nil {
				t.Fatal(err)
			}
			if n, err := sheaf.Ask[int](t.Context(), p, visit{Page: "a"}); n != 1 || err != nil {
				t.Errorf("got %d and %v, want 1", n, err)
			}
			if err := in.Close(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}
