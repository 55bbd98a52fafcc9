package view_test

import (
	"context"
	"fmt"
	"regexp"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/view"
)

// A view remembers few such keys, and each epoch here changes too little for it to read the rest again.
func TestStatusNamesEachKeyOfAPanickingFilterInTurn(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys, bad = 5000, 20
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		t.Cleanup(func() { <-time.After(time.Millisecond) }) // the actor system ends a moment after Close
		app := sheaf.App[string, string, int]{
			Name:  "counts",
			KeyOf: func(k string) string { return k },
			Update: func(_ *sheaf.Turn, n *int, _ string) error {
				*n++
				return nil
			},
		}
		in, err := sheaf.Open(t.Context(), sheaf.Config{State: backend.Config{VnodeCapacity: 1}}, app)
		must(err)
		defer in.Close(context.Background())
		p, err := in.Producer(t.Context(), "p")
		must(err)
		for i := range 2*keys - bad { // the last keys get one event, and the others two
			_, err := p.Send(t.Context(), fmt.Sprint(i%keys))
			must(err)
		}
		must(p.Flush(t.Context()))
		v, err := view.Of(t.Context(), in, func(_ string, n int) bool { return 1/(n-1) > 0 })
		must(err)

		for left := bad; left > 0; left-- {
			st := v.Status()
			named := regexp.MustCompile(`key "(\d+)"`).FindStringSubmatch(fmt.Sprint(st.LeftOut))
			if named == nil || st.Keys != keys-left {
				t.Fatalf("with %d bad keys: got %d keys, and left out %v", left, st.Keys, st.LeftOut)
			}
			_, err := sheaf.Ask[sheaf.Ignored](t.Context(), p, named[1])
			must(err)
			must(v.Sync(t.Context()))
		}
		if st := v.Status(); st.LeftOut != nil || st.Keys != keys {
			t.Errorf("in the end: got %d keys, and left out %v", st.Keys, st.LeftOut)
		}
	})
}
