//go:build slow

package bed_test

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/record/yieldhint"
)

// askToYield is a tool that asks the coordinator to give way, and never writes its record. It stays until
// a busy coordinator has looked, so the next faults meet the pause.
func (c *cluster) askToYield() {
	rec := newestIn(c.place)
	if rec == nil {
		return
	}
	tool := &yieldhint.Asker{Store: c.place}
	tool.Lost(context.Background(), rec.Term, oneOf(c.plan, 0, time.Minute))
	<-time.After(time.Second)
	c.endLater(func() { tool.Withdraw(context.Background()) })
}
