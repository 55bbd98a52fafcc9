// Package listtest makes the tests of a package check the pending list of an entity after each turn.
package listtest

import (
	"fmt"
	"os"
	"runtime/debug"

	"github.com/sheaf-go/sheaf/internal/entities/items"
)

// Check ends the process at the first broken rule, with the stack of that turn. A panic would not do:
// the vnode would take it for the app's, and try again. Call Check in TestMain.
func Check() {
	items.CheckAll(func(broken error) {
		fmt.Fprintf(os.Stderr, "FAIL: %v\n%s", broken, debug.Stack())
		os.Exit(1)
	})
}
