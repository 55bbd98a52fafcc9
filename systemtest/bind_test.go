//go:build slow

package systemtest_test

import (
	"context"
	"fmt"
	"sync"
	"testing"

	"github.com/sheaf-go/sheaf"
)

// adopting is a source that takes the name of its log from the store, and proposes its own if the store has none.
type adopting struct {
	*script
	proposing *sync.WaitGroup // all members propose before any attaches
}

func (a adopting) Bind(_ context.Context, name string, logs map[string]string) (_ sheaf.Source[event], seal bool, _ error) {
	if logs[name] != "" {
		return &script{log: logs[name], live: true}, true, nil
	}
	a.proposing.Done()
	a.proposing.Wait()
	return a.script, true, nil
}

func TestMembersAgreeOnALogThatEachProposes(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		all := c.newcomers("m1", "m2", "m3")
		var proposing, attaching sync.WaitGroup
		proposing.Add(len(all))
		for i, in := range all {
			attaching.Go(func() {
				_, err := in.Attach(t.Context(), "clicks", adopting{&script{log: fmt.Sprint("from ", i), live: true}, &proposing})
				if cuts := in.Cuts(); err != nil || len(cuts) != 1 {
					t.Errorf("member %d: got %v and the cuts %v, want one sealed log", i, err, cuts)
				}
			})
		}
		attaching.Wait()
	})
}
