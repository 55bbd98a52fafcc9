// Package sqlite keeps the mirror of package query in an embedded SQLite, which needs no cgo. Each member has a whole
// mirror of its own. A member without a lasting disk builds it anew at each start, so a large app should then take
// [query.Postgres].
package sqlite

import (
	"context"
	"errors"

	"github.com/sheaf-go/sheaf/internal/mirror"
	"github.com/sheaf-go/sheaf/internal/mirror/embedded"
	"github.com/sheaf-go/sheaf/query"
)

// Default keeps the mirror beside the store: in the folder "mirror" of a local one, and in state.cache_dir for a
// bucket. The mirror of a store in memory is a temporary file, which goes when it is closed.
func Default() query.Engine {
	var e query.Engine
	mirror.SetOpener(&e, embedded.OpenIn)
	return e
}

// File keeps the mirror in a file on a local disk, which no other member uses. Open refuses a file that holds anything
// but a mirror.
func File(path string) query.Engine {
	var e query.Engine
	mirror.SetOpener(&e, func(ctx context.Context, _ string) (mirror.Engine, error) {
		if path == "" {
			return nil, errors.New("the path is empty: name a file, or use sqlite.Default")
		}
		return embedded.OpenFile(ctx, path)
	})
	return e
}
