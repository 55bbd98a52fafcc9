//go:build slow

package sheaftest_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/sheaf-go/sheaf/sheaftest"
)

func TestCoordinatorIsFoundAfterACutAndACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := sheaftest.NewCluster(t, good(), 3)
		cut := func(member int) {
			c.Cut(member)
			<-time.After(20 * time.Second)
			c.Heal()
		}
		for _, lose := range []func(int){cut, c.Crash} {
			old := c.Coordinator()
			lose(old)
			next := c.Coordinator()
			if s := c.Member(next).Status(); next == old || s.Coordinator.Instance != s.Member.Instance {
				t.Fatalf("after the loss of member %d: got %d, which names %v", old, next, s.Coordinator)
			}
		}
	})
}
