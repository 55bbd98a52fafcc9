//go:build slow

package deploys_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

// watch returns a function that says what a watcher of an account has got last.
func watch(t *testing.T, in *instance, id string) (last func() string) {
	t.Helper()
	var shown atomic.Value
	shown.Store("nothing")
	go func() {
		for a, err := range entity.States[Account](t.Context(), in, id) {
			switch {
			case errors.Is(err, entity.ErrStale):
				shown.Store("stale")
			case err != nil:
				shown.Store("end")
			case a != nil:
				shown.Store(fmt.Sprint(a.Cents))
			}
		}
	}()
	return func() string { return shown.Load().(string) }
}

func TestWatcherShowsTheNewestStateOrIsStaleThroughARollout(t *testing.T) {
	timesTen := entity.MigrateFrom[Account](1, func(a Account) Account { return Account{10 * a.Cents} })
	for name, c := range map[string]struct {
		next  app
		shown []string // by the three members, after each is replaced and has paid
	}{
		// The earlier release owns the account until the second member is replaced.
		"migration":  {shop(2, timesTen), []string{"20 2 2", "21 21 stale", "22 22 22"}},
		"reversible": {reversible(shop(2)), []string{"2 2 2", "3 3 3", "4 4 4"}},
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, func(t *testing.T, s *site) {
				members, watchers := make([]*instance, 3), make([]func() string, 3)
				s.roll(members, shop(1), func(n int) { watchers[n] = watch(t, members[n], "ann") })
				s.tell(members[0], pay())

				s.roll(members, c.next, func(n int) {
					want(t, "the watcher of the closed member", watchers[n](), "end")
					watchers[n] = watch(t, members[n], "ann")
					s.tell(members[n], pay())
					pass(3 * time.Second)
					shown := watchers[0]() + " " + watchers[1]() + " " + watchers[2]()
					want(t, "the states", shown, c.shown[n])
				})
			})
		})
	}
}
