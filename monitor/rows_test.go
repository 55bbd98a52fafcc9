//go:build slow

package monitor_test

import (
	"strings"
	"testing"

	"github.com/sheaf-go/sheaf/entity"
)

//nolint:gochecknoglobals // they hold no rows
var (
	statement = entity.NewCollection[Account, entity.Seq, remark]("statement")
	payees    = entity.NewCollection[Account, string, string]("payees")
)

type remark struct{ Text string }

func (c remark) Apply(t *entity.Turn, _ *Account) error {
	for range 1500 {
		entity.Append(t, statement, c)
	}
	payees.Put(t, c.Text, strings.Repeat("long", 1000))
	return nil
}

func TestPageShowsSomeRowsAsText(t *testing.T) {
	s := openSite(t, statement.Part(), payees.Part(), entity.Applies[remark]())
	s.tell(entity.Telling("ann", remark{hostile}))
	s.Open(s.pages[1] + "#Account/ann")
	s.Await("#rows-statement", `1500\s*\{"Text":"<script>`)
	s.Await("#rows-statement", `the newest 20 rows`)
	s.Await("#rows-payees", `<script>[\s\S]*longlon…`)
	s.look("rows")
	s.WantNoErrors()
}
