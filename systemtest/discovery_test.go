//go:build slow

package systemtest_test

import (
	"context"
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf"
)

// wantOtherDiscovery opens a member that the members which are alive must refuse at once.
func wantOtherDiscovery(t *testing.T, cfg sheaf.Config, kind string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), realPatience)
	defer cancel()
	in, err := sheaf.Open(ctx, cfg, tallies())
	if err == nil {
		abort(in)
	}
	if err == nil || ctx.Err() != nil || !strings.Contains(err.Error(), kind) || !strings.Contains(err.Error(), "state.discovery") {
		t.Errorf("got %v, want an error at once that names discovery = %s", err, kind)
	}
}

// A member that may come and go would take vnodes away from the members of a fixed list, through the store that they share.
func TestFixedListRefusesMembersThatComeAndGo(t *testing.T) {
	t.Parallel()
	url := "file://" + t.TempDir()
	all := openAll(t, members(t, url, 3))
	flush(t, all[0])
	abort(all[0]) // the coordinator is away
	wantOtherDiscovery(t, elastic(url, "n7", "127.0.0.1:1"), "static")
}

func TestMembersThatComeAndGoRefuseAFixedList(t *testing.T) {
	t.Parallel()
	url := "file://" + t.TempDir()
	var m manager
	cfg := elastic(url, "a")
	cfg.Membership = &managedBy{m: &m}
	flush(t, openElastic(t, cfg))
	wantOtherDiscovery(t, members(t, url, 2)[1], "dynamic")
}
