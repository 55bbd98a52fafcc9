//go:build slow

package deploys_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/engine/storehook"
	"github.com/sheaf-go/sheaf/internal/testkit/nettest"
)

// site is a store in a directory, with a network for the members of a cluster.
type site struct {
	t      *testing.T
	dir    string
	net    *nettest.Network
	roster *nettest.Roster
}

func onSite(t *testing.T, test func(*testing.T, *site)) {
	t.Parallel()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { pass(10 * time.Second) })
		test(t, &site{t, dir, nettest.New(1), nettest.NewRoster()})
	})
}

// alone returns the config of a single process.
func (s *site) alone() sheaf.Config {
	state := backend.Local(s.dir)
	state.VnodeCapacity = 4
	return sheaf.Config{State: state}
}

// member returns the config of a member of an elastic cluster.
func (s *site) member(n int) sheaf.Config {
	state := backend.ObjectStore("file://"+s.dir, fmt.Sprint("n", n))
	state.VnodeCapacity = 4
	state.Discovery = backend.DiscoveryDynamic
	state.Cluster.Listen = fmt.Sprint("127.0.0.1:", 1+n)
	return sheaf.Config{State: state, Membership: s.roster.Membership(time.Millisecond)}
}

// context returns one that ends after two minutes, so that a test which hangs says where.
func (s *site) context() context.Context {
	ctx, cancel := context.WithTimeout(s.t.Context(), 2*time.Minute)
	s.t.Cleanup(cancel)
	return storehook.WithTransport(ctx, s.net.Open)
}

// tryOpen opens a release. It fails the test unless Check has foretold the outcome.
func (s *site) tryOpen(cfg sheaf.Config, a app) (*instance, error) {
	s.t.Helper()
	v, noVerdict := sheaf.Check(s.context(), cfg, a)
	in, err := sheaf.Open(s.context(), cfg, a)
	if err == nil {
		s.t.Cleanup(func() { crash(in) })
	}
	switch {
	case noVerdict != nil && (err != nil || in.Status().Epoch > 1):
		s.t.Errorf("Check has failed on a store that is not new: %v", noVerdict)
	case noVerdict == nil && v.Refusal != nil:
		wantText(s.t, err, v.Refusal.Error())
	case err != nil && v.NeedsStop == nil:
		s.t.Errorf("Check says that %v, and Open: %v", v, err)
	}
	return in, err
}

func (s *site) open(cfg sheaf.Config, a app) *instance {
	s.t.Helper()
	in, err := s.tryOpen(cfg, a)
	must(s.t, err)
	return in
}

func (s *site) refuses(cfg sheaf.Config, a app, text string) {
	s.t.Helper()
	_, err := s.tryOpen(cfg, a)
	wantText(s.t, err, text)
}

// run gives a single process some commands, and closes it.
func (s *site) run(a app, events ...entity.Event) {
	s.t.Helper()
	in := s.open(s.alone(), a)
	s.tell(in, events...)
	must(s.t, in.Close(s.context()))
}

func (s *site) tell(in *instance, events ...entity.Event) {
	s.t.Helper()
	for _, e := range events {
		_, err := sheaf.Ask[sheaf.Ignored](s.context(), in, e)
		must(s.t, err)
	}
}

func (s *site) wantCents(in *instance, cents int) {
	s.t.Helper()
	ann, err := entity.Get[Account](s.context(), in, "ann")
	must(s.t, err)
	want(s.t, "the cents", ann.Cents, cents)
}

// roll replaces or starts the members one at a time, and calls a function after each.
func (s *site) roll(members []*instance, a app, after func(replaced int)) {
	s.t.Helper()
	for n := range members {
		if members[n] != nil {
			must(s.t, members[n].Close(s.context()))
		}
		members[n] = s.open(s.member(n), a)
		pass(3 * time.Second)
		after(n)
	}
}

func crash(in interface{ Close(context.Context) error }) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = in.Close(ended)
	synctest.Wait()
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func want[T comparable](t *testing.T, what string, got, wanted T) {
	t.Helper()
	if got != wanted {
		t.Errorf("%s: got %v, want %v", what, got, wanted)
	}
}

func wantText(t *testing.T, got any, text string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(got), text) {
		t.Fatalf("got %v, want a text with %q", got, text)
	}
}

func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}
