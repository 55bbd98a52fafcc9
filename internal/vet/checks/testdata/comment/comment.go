package comment

import (
	"time"

	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/vet/checks/testdata/shop"
)

type nap struct{}

func (nap) Apply(t *entity.Turn, o *shop.Order) error {
	//sheaf:ok blocks on the line above
	time.Sleep(1)
	time.Sleep(1) //sheaf:ok blocks on its own line, and not on the next
	time.Sleep(1) // want `time.Sleep in a turn`
	//sheaf:ok undo another check
	time.Sleep(1) // want `time.Sleep in a turn`

	/* want `without a check and a reason` */ //sheaf:ok blocks
	time.Sleep(1)                             // want `time.Sleep in a turn`

	//sheaf:ok block a slip // want `there is no check "block"`
	time.Sleep(1) // want `time.Sleep in a turn`
	return nil
}
