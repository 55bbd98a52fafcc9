//go:build slow

package entity_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestFormerCoordinatorDropsItsQueue(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const calls = 12
		s := &service{behave: func(context.Context, string, int) (string, error) { <-time.After(5 * time.Second); return "ok", nil }}
		c := sheaftest.NewCluster(t, bank(s, entity.CallLimits{Parallel: 1}), 3)
		c.Send(wire("a", slices.Repeat([]string{"x"}, calls)...))
		pass(2 * time.Second)
		former := c.Member(0).Status().Coordinator
		c.Cut(slices.IndexFunc([]int{0, 1, 2}, func(i int) bool { return c.Member(i).Status().Member == former }))
		pass(8 * time.Second)
		c.Heal()
		pass(70 * time.Second)
		want(t, "another member coordinates", c.Member(0).Status().Coordinator != former, true)
		want(t, "the results", len(c.States()["Account/a"].Of.Account.Results), calls)
		if _, tries := s.counts(); tries > calls+3 {
			t.Errorf("got %d tries of %d calls, want more only for those that began while the member was cut off", tries, calls)
		}
	})
}
