package entity_test

import (
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/entity"
)

func ExampleSchedule_Next() {
	nightly := entity.Schedule{Cron: "30 2 * * *", Zone: "Europe/Berlin"}
	at, err := nightly.Next(time.Date(2026, time.March, 28, 12, 0, 0, 0, time.UTC))
	fmt.Println(at, err)
	// Output: 2026-03-29 03:00:00 +0200 CEST <nil>
}
