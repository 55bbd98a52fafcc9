//go:build slow

package systemtest_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/sheaf-go/sheaf"
)

// A state that takes several parts of an answer arrives in full from another member.
func TestGetFromAnotherMemberReturnsWholeStates(t *testing.T) {
	t.Parallel()
	app := bytesApp{
		Name: "texts", KeyOf: func(e event) string { return e.Key },
		Update: func(_ *sheaf.Turn, s *[]byte, e event) error {
			*s = []byte(strings.Repeat(e.Key, int(e.Add)))
			return nil
		},
	}
	all := make([]*bytesInstance, 2)
	var wg sync.WaitGroup
	for i, cfg := range members(t, "file://"+t.TempDir(), len(all)) {
		wg.Go(func() {
			var err error
			if all[i], err = sheaf.Open(t.Context(), cfg, app); err != nil {
				t.Error(err)
			}
		})
	}
	if wg.Wait(); t.Failed() {
		return
	}
	for _, in := range all {
		t.Cleanup(func() { _ = in.Close(t.Context()) }) // the context has ended by then
	}
	p, err := all[0].Producer(t.Context(), "p")
	if err != nil {
		t.Fatal(err)
	}
	const size = 1 << 20
	for n := range 8 {
		key := fmt.Sprint(n)
		if _, err := p.Send(t.Context(), event{Key: key, Add: size}); err != nil {
			t.Fatal(err)
		}
		if got, _, err := all[0].Get(t.Context(), key); string(got) != strings.Repeat(key, size) || err != nil {
			t.Errorf("get %s: %d bytes and %v, want %d bytes", key, len(got), err, size)
		}
	}
}
