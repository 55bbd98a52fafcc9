// Package worktest makes the tests of a package check the pending work of an entity after each turn.
package worktest

import (
	"fmt"
	"os"
	"runtime/debug"

	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// Check ends the process at the first broken rule, with the stack of that turn. A panic would not do:
// the vnode would take it for the app's, and try again. Call Check in TestMain.
func Check() {
	work.CheckAll(func(broken error) {
		fmt.Fprintf(os.Stderr, "FAIL: %v\n%s", broken, debug.Stack())
		os.Exit(1)
	})
}

// Items returns what the state of an entity or a page has itself, from its fields Pending and Rows. It leaves
// out the rows of a long queue, for which their stretch stands.
func Items(key string, p work.Pending, stored *[]byte) (all []pending.Item) {
	key = rows.Owner(key)
	list := work.List(key, p)
	asRows, err := work.RowsIn(stored)
	if err != nil {
		panic(err)
	}
	for i := range asRows {
		if !asRows[i].IsQueued() {
			list = append(list, asRows[i].Listed())
		}
	}
	for _, x := range list {
		head, _ := pending.ParseHead(x.Head)
		all = append(all, pending.Item{Key: key, Stored: x, Head: head})
	}
	return all
}
