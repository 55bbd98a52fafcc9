package monitor

import (
	"context"
	"time"

	"github.com/sheaf-go/sheaf/internal/entities/explain"
	"github.com/sheaf-go/sheaf/internal/entities/scan"
	"github.com/sheaf-go/sheaf/internal/entities/work"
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

// shelves returns the reader of the timers, the waiters and the commands in lines that are rows.
func (es *entities) shelves(ctx context.Context) scan.RowsFunc {
	return func(key string, span rows.Span, take func(rows.Row) bool) error {
		for part, err := range es.Readers.Read(ctx, readers.Name{Key: key, Collection: work.TreeName}, span) {
			if err != nil {
				return err
			}
			for _, row := range part.Rows {
				if !take(row) {
					return nil
				}
			}
		}
		return nil
	}
}
