//go:build slow

package entity_test

import (
	"flag"
	"strconv"
	"testing"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

var schedules = flag.Int("schedules", 2000, "number of schedules that are due at midnight")

func TestSchedulesThatAreDueAtMidnightAllRunOnce(t *testing.T) {
	inBubble(t, func(t *testing.T, b *branch) {
		b.vnodes = 64
		until(22*60+59, 0) // a minute before midnight in Berlin
		b.open(choreApp(nil))
		c := declare{Name: "fee", Schedule: entity.Schedule{Cron: "0 0 * * *", Zone: "Europe/Berlin"}}
		c.Chore.Step.Sends = []Later{{To: "bank", Step: Step{Cents: 1}}}
		for i := range *schedules {
			_, err := b.sender.Send(t.Context(), entity.Telling(strconv.Itoa(i), c))
			must(t, err)
		}
		until(22*60+59, 59)
		want(t, "the fees before midnight", b.account("bank").Cents, 0)

		// The crash comes as they begin.
		<-time.After(time.Second)
		b.crash()
		b.open(choreApp(nil))
		pass(time.Minute)
		want(t, "the fees", b.account("bank").Cents, *schedules)
		for i := 0; i < *schedules && !t.Failed(); i++ {
			b.wantResults(strconv.Itoa(i), "00:00")
		}
	})
}
