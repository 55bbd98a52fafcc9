package readers

import (
	"context"

	"github.com/sheaf-go/sheaf/internal/rows"
)

// Replica is a member's copy of a map, for all its followers there. Only one goroutine may use it at a time.
type Replica struct {
	owners Owners
	key    string

	next    rows.Request
	picture *rows.Picture // may be torn, or not durable, after a Refresh that has failed
	last    Version
}

// Version is the rows of a map at one durable moment.
type Version struct {
	*rows.Picture
	Number uint64 // is equal only for the same picture of one replica
}

// Replica returns one that has read nothing yet.
func (rs *Readers) Replica(of Name) *Replica {
	first := rows.Request{Collection: of.Collection, Since: new(rows.Place)}
	return &Replica{owners: rs.owners, key: of.Key, next: first}
}

// Refresh returns the rows as they are now. It reads only the pages that were written since its last
// call, unless the entity has moved or its vnode has restarted. After an error the next call continues.
func (r *Replica) Refresh(ctx context.Context) (Version, error) {
	for isOpen := true; isOpen; {
		b, err := r.owners.Rows(ctx, r.key, r.next, false)
		if err != nil {
			return Version{}, err
		}
		r.picture = r.picture.Patched(&b)
		r.next.Continue(&b)
		isOpen = b.IsOpen()
	}
	if r.picture != r.last.Picture {
		r.last = Version{r.picture, r.last.Number + 1}
	}
	return r.last, nil
}
