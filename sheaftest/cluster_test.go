package sheaftest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/sheaftest"
)

// TestClusterCountsOnce crashes, starts, adds, closes and cuts off members. Events come also from a producer of the test.
func TestClusterCountsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := sales(900)
		app, reports := good(), &sheaftest.Sink[report]{}
		app.Outputs = []sheaf.Outlet{sheaf.NewResult("report", (*report).add, (*report).merge).To(reports)}
		c := sheaftest.NewCluster(t, app, 3)
		c.Check()
		c.Send(all[:300]...)
		for i := range 3 {
			c.Crash(i)
		}
		c.Send(all[300:600]...)
		c.Start(2)
		c.Check()
		c.Start(0)
		c.Start(3)
		if err := c.Member(2).Close(t.Context()); err != nil {
			t.Error(err)
		}
		c.Start(2)
		c.Cut(0, 2)
		c.Send(all[600:]...)
		<-time.After(time.Minute)
		c.Check()
		c.Heal()
		p, err := c.Member(3).Producer(t.Context(), "p")
		if err != nil {
			t.Fatal(err)
		}
		if _, err := p.Send(t.Context(), sale{Shop: "new", Amount: 7}); err != nil {
			t.Fatal(err)
		}
		if err := p.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		states := c.States()
		results := reports.All()
		if last := results[len(results)-1].Value; last.Shops != len(states) || states["new"].Amount != 7 {
			t.Errorf("the last result has %d shops; the states are %+v", last.Shops, states)
		}
	})
}

// It could not join through the cut, and must not take the keys from members that live.
func TestMemberThatIsCutOffStartsAndStaysCutOff(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		app := sheaf.App[string, string, int]{
			Name: "votes", KeyOf: func(name string) string { return name },
			Update: func(_ *sheaf.Turn, votes *int, _ string) error {
				*votes++
				return nil
			},
		}
		c := sheaftest.NewCluster(t, app, 3)
		c.Cut(2)
		c.Crash(2)
		c.Start(2)
		<-time.After(20 * time.Second)
		if members := c.Member(0).Status().Members; len(members) != 2 || c.Member(2).Status().Owned > 0 {
			t.Errorf("got the members %v, want the two that are not cut off", members)
		}
	})
}
