package scan

import (
	"cmp"
	"fmt"
	"maps"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// This file reads the timers, the waiters and the commands in lines that one entity has as rows.

// RowsFunc calls take for the rows of a span in an entity's tree [work.TreeName], until that returns false.
type RowsFunc func(key string, span rows.Span, take func(rows.Row) bool) error

// EachRow calls take for the rows of one shelf, until that returns false. Timers and waiters come in their order.
func EachRow(key string, shelf work.Place, read RowsFunc, take func(pending.Item) bool) error {
	var malformed error

	// The key of a row begins with its place.
	span := rows.Span{From: []byte{byte(shelf)}, Before: []byte{byte(shelf) + 1}, Bounded: true}
	err := read(key, span, func(row rows.Row) bool {
		var x *work.Item
		x, malformed = work.RowOf(work.TreeName, row.Value)
		return malformed == nil && (x == nil || take(itemOf(key, x.Listed())))
	})
	if err := cmp.Or(err, malformed); err != nil {
		return fmt.Errorf("read the pending work of %.200q: %w", key, err)
	}
	return nil
}

// Unshelve moves the rows of all shelves into the fields Pending and Rows of an entity's state, which must not be
// stored afterwards. A long queue keeps its stretches.
func Unshelve(key string, p *work.Pending, head **[]byte, pages rows.PageMap) error {
	own := maps.Clone(pages) // the desk deletes those that it has fetched
	desk := work.Open(key, p, work.Storage{Head: head, Pager: pager{own}})
	desk.FetchAll()
	return desk.Damage()
}
