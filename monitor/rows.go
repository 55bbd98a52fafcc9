package monitor

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/internal/rows"
	"github.com/sheaf-go/sheaf/internal/rows/readers"
)

// rowsTime bounds the reads of rows. They wait for a commit, and the page must also come if there is none.
const rowsTime = 2 * time.Second

// collections returns those of the entity with a key, with some rows of each.
func (es *entities) collections(ctx context.Context, key string, state *explain.State) ([]explain.Collection, error) {
	ctx, cancel := context.WithTimeout(ctx, rowsTime)
	defer cancel()
	return state.Collections(func(collection string, s rows.Span) (found []rows.Row, _ error) {
		for part, err := range es.Readers.Read(ctx, readers.Name{Key: key, Collection: collection}, s) {
			found = append(found, part.Rows...)
			if err != nil || len(found) >= explain.MostRows {
				return found, err
			}
		}
		return found, nil
	})
}
