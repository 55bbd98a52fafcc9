//go:build slow

package systemtest_test

import (
	"testing"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/backend"
)

// TestStoreOfOneProcessBecomesAnElasticCluster: the process that ran alone has no address, and none of the members has its id.
func TestStoreOfOneProcessBecomesAnElasticCluster(t *testing.T) {
	t.Parallel()
	virtually(t, func(t *testing.T, c *virtualCluster) {
		alone := c.s.open(sheaf.Config{State: backend.Config{VnodeCapacity: 16}}, tallies())
		sealEach(t, producer(t, alone, "p"), 1)
		closeAll(t, alone)
		began, members := time.Now(), c.newcomers("n1", "n2")
		if took := time.Since(began); took > 10*time.Second {
			t.Fatalf("the members took %v to start, want at most 10s", took)
		}
		sealEach(t, producer(t, members[0], "p"), 1)
		wantTallies(t, "in the cluster", live(t, members[1]), map[string]int64{"a": 2})
	})
}
