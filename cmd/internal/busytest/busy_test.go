//go:build slow

package busytest_test

import (
	"strings"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/cmd/internal/cli"
	"github.com/sheaf-go/sheaf/cmd/internal/storetool"
	"github.com/sheaf-go/sheaf/entity"
)

// beginCharge gives an account a call that keeps failing, and returns its id.
func (s *service) beginCharge(account string) string {
	must(s.t, entity.Tell(s.t.Context(), s.serving.Load(), account, order{}))
	a, err := entity.Get[Account](s.t.Context(), s.serving.Load(), account)
	must(s.t, err)
	return a.Charge
}

func TestBusyAppIsSteered(t *testing.T) {
	s := newService(t)
	ofAnn, ofBob := s.beginCharge("ann"), s.beginCharge("bob")
	for _, c := range []struct{ line, want string }{
		{"pause-calls", "all calls are paused"},
		{"fail-pending --key Account/ann --id " + ofAnn, "has carried out the order"},
		{"resume-calls", "no calls are paused"},
		{"drop-pending --key Account/bob --id " + ofBob, "has carried out the order"},
		{"pin --name before", "as savepoint before"},
		{"unpin --name before", "dropped savepoint"},
	} {
		<-time.After(time.Second)
		var out strings.Builder
		args, began := append(strings.Fields(c.line), "--state", s.store), time.Now()
		code := storetool.Program().Run(args, cli.Streams{Out: &out, Notes: &out})
		if code != 0 || !strings.Contains(out.String(), c.want) {
			t.Errorf("%s: exit code %d: %s", c.line, code, &out)
		}
		within(t, args[0], time.Since(began), 6*time.Second)
	}
	s.audit()
}

func TestDeploysOverlap(t *testing.T) {
	s := newService(t)
	var longest time.Duration
	for range 20 {
		<-time.After(time.Second)
		began := time.Now()
		s.deploy()
		longest = max(longest, time.Since(began))
	}
	t.Logf("the slowest of 20 deploys: %.2f s", longest.Seconds())
	s.audit()
}
