package watching_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/internal/base/watching"
)

func TestLoopWatchesBeforeEachLookAndStopsEachWatch(t *testing.T) {
	failed := errors.New("failed")
	for name, c := range map[string]struct {
		looks            []watching.Next
		lookErr, restErr error
		want             string
	}{
		"all verdicts": {
			looks: []watching.Next{watching.AfterChange, watching.AfterRest, watching.Never},
			want:  "watch look wait stop rest watch look stop rest watch look stop",
		},
		"a look fails": {looks: []watching.Next{watching.AfterChange}, lookErr: failed, want: "watch look stop"},
		"a rest fails": {looks: []watching.Next{watching.AfterRest}, restErr: failed, want: "watch look stop rest"},
	} {
		var steps []string
		did := func(step string) { steps = append(steps, step) }
		watch := func() (func(context.Context), func()) {
			did("watch")
			return func(context.Context) { did("wait") }, func() { did("stop") }
		}
		look := func() (next watching.Next, _ error) {
			did("look")
			next, c.looks = c.looks[0], c.looks[1:]
			return next, c.lookErr
		}
		rest := func() error {
			did("rest")
			return c.restErr
		}

		err := watching.Loop(t.Context(), watch, look, rest)
		wantsErr := c.lookErr != nil || c.restErr != nil
		if got := strings.Join(steps, " "); got != c.want || errors.Is(err, failed) != wantsErr {
			t.Errorf("%s: got %q and %v, want %q, and an error: %v", name, got, err, c.want, wantsErr)
		}
	}
}
