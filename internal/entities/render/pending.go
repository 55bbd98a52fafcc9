package render

import (
	"fmt"

	"github.com/sheaf-go/sheaf/internal/codec"
	"github.com/sheaf-go/sheaf/internal/codec/display"
	"github.com/sheaf-go/sheaf/internal/entities/pending"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// Which timers, waiters and commands in lines are rows differs between equal runs. So a state is shown with all
// of them in its field Pending.

const pendingField = "Pending"

//nolint:gochecknoglobals // it never changes, and is costly to make
var listCodec = codec.New[[]pending.Stored]()

// ExpandPending replaces the bytes of an entity's pending work by the list of its items, in a state that a
// [display.Reader] has decoded.
func (r Renderer) ExpandPending(state any, key string, encoded []byte, pages rows.PageMap) error {
	envelope, _ := state.(map[string]any)
	if _, isFlat := envelope[pendingField].([]byte); !isFlat || !r.entities {
		return nil // an earlier release has stored that very list
	}
	all, err := allPending(key, encoded, pages)
	if err != nil || all.IsZero() {
		return err
	}
	list, err := listCodec.Append(nil, new(work.List(key, all)))
	if err != nil {
		return fmt.Errorf("list the pending work: %w", err)
	}
	reader, err := display.NewReader()
	if err != nil {
		return err
	}
	envelope[pendingField], err = reader.Read(list)
	return err
}

// allPending returns nothing for the work of a later release, which is then shown as it is stored.
func allPending(key string, encoded []byte, pages rows.PageMap) (work.Pending, error) {
	p, err := scan.PendingIn(key, encoded)
	if err != nil || !work.Of(p).HasRows() {
		return p, nil //nolint:nilerr // see above
	}
	head := new(codec.RowsIn(encoded))
	err = scan.Unshelve(key, &p, &head, pages)
	return p, err
}
