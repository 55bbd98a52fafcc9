//go:build slow

package inputs_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestPanicOfMergeAsksForAFix(t *testing.T) {
	t.Parallel()
	bubble(t, func(t *testing.T) {
		var totals sheaftest.Sink[int]
		state := newStore(t)
		run := func(merge func(*int, int)) error {
			a := sums("sales")
			fold := func(total *int, _ string, sum *int) { *total += *sum }
			a.Outputs = []sheaf.Outlet{sheaf.NewResult("total", fold, merge).To(&totals)}
			in := open(t, state, a)
			send(t, in, event{"a", 1})
			return in.Close(context.Background())
		}
		err := run(func(*int, int) { panic("bug") })
		if !strings.Contains(fmt.Sprint(err), "fix the aggregate's merge") {
			t.Errorf("got %v, want the advice to fix merge", err)
		}
		must(t, run(func(total *int, part int) { *total += part }))
		if all := totals.All(); len(all) == 0 || all[len(all)-1].Value != 2 {
			t.Errorf("got %v after the fix, want 2 at last", all)
		}
	})
}
