//go:build slow

package bed_test

import (
	"cmp"
	"flag"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/entity"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/inside"
)

var bedShelf = flag.Int("bed.shelf", 0, "items that an entity keeps in its state of each shelf; 0: drawn")

// drawShelves gives an app the size of its seed. With a small one, most timers, waiters and lines are rows.
func drawShelves[U any](app *sheaf.App[string, entity.Event, entity.State[U]], w *world) {
	sizes := [...]int{1, 2, work.ShelfSize}
	hooks := &inside.ExtensionOf[*entity.Instance[U], string, entity.Event, entity.State[U]](app).Hooks
	hooks.ShelfSize = cmp.Or(*bedShelf, sizes[w.seed%uint64(len(sizes))])
}
