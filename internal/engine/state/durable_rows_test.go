package state

import (
	"slices"
	"testing"

	"github.com/sheaf-go/sheaf/internal/partition/access"
	"github.com/sheaf-go/sheaf/internal/rows"
)

// graveyard is a slice that has only the tombstones of some keys.
type graveyard struct {
	access.Slice
	keys []string
}

func (graveyard) All(func([]byte, any) bool) {}
func (g graveyard) Knows(key []byte) bool    { return slices.Contains(g.keys, string(key)) }

// The tables may still have what the memory has deleted. A follower would keep those rows for ever.
func TestDetachedReadTakesNoDeletedKeyFromTheTables(t *testing.T) {
	const owner = "Show/matinee"
	page := rows.PageKey(owner, 7)
	for name, c := range map[string]struct{ deleted, lacks []string }{
		"nothing":    {nil, []string{owner}},
		"the entity": {[]string{owner}, []string{page}},
		"both":       {[]string{owner, page}, nil},
	} {
		trail := rows.NewTrail(1)
		trail.Add(7)
		since := rows.Place{Trail: 1}
		r := &rowsRead{
			owner: owner, request: &rows.Request{Collection: "seats", Since: &since},
			written: trail.Since(since), found: map[string]rows.Node{},
		}
		r.detach(graveyard{keys: c.deleted})

		if err := r.walk(r.inTables); err != nil || !slices.Equal(r.lacks, c.lacks) {
			t.Errorf("with %s deleted, it asks the tables for %q (%v), want %q", name, r.lacks, err, c.lacks)
		}
		if c.lacks == nil && !slices.Contains(r.batch.Patch.Gone, 7) {
			t.Errorf("the pages %v are gone, want 7 among them", r.batch.Patch.Gone)
		}
	}
}
