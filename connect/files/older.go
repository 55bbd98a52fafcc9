package files

import "context"

// This file reads what earlier releases of Sheaf have stored.

// seeksAmongExtras follows a position to which the files do not lead, and reports whether it has continued
// there after all. Release v0.2.0 counted the rows of markers and links, so its positions depend on them.
func (r *reader[E]) seeksAmongExtras(ctx context.Context, to position) bool {
	return r.listed.extras && r.seekIn(ctx, to, true) == nil
}
