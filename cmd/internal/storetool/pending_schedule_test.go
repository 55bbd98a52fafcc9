package storetool

import (
	"testing"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
)

func TestBlockedScheduleIsPrintedWithItsPlannedTime(t *testing.T) {
	t.Parallel()
	r := pending.Recurrence{Spec: pending.Spec{Cron: "* * * * *", Zone: "Europe/Berlin"}, Due: 180_000, Skipped: 2}
	x := pending.Item{Key: "Account/ann", Head: pending.Head{Repeat: r.Encode()}}
	x.Stored = pending.Stored{
		At: 212_000, Name: "fee", Body: []byte{0xa0}, To: x.Key, Timer: 1,
		From: pending.SchedulePrefix + "rent", Since: 60_000, Fault: "busy", Head: x.Head.Append(nil),
	}
	const want = `schedule Account.fee in Account/ann, id 1, name rent, repeats * * * * * Europe/Berlin, ` +
		`due 1970-01-01T00:03:00Z, blocked since 1970-01-01T00:01:00Z, skipped 2: {}, fault busy`
	if got := newItem(&x, rendererOf("")).String(); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
