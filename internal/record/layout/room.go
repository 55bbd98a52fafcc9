package layout

import (
	"context"
	"errors"
)

// FreeRoom returns how many more bytes a backend.Objects can take; false if it does not know, as a
// bucket does not.
func FreeRoom(objects any) (bytes int64, known bool) {
	if o, says := objects.(interface{ FreeRoom() (int64, bool) }); says {
		return o.FreeRoom()
	}
	return 0, false
}

// KeepsDeleted reports whether the server of a backend.Objects has shown that it keeps what is deleted,
// as old versions or by a soft delete.
func KeepsDeleted(objects any) bool {
	o, says := objects.(interface{ KeepsDeleted() bool })
	return says && o.KeepsDeleted()
}

var (
	errExpires = errors.New("a lifecycle rule of the bucket will expire objects, although the newest state may " +
		"need very old ones: exempt this prefix from the rule")
	errArchives = errors.New("the bucket has put objects into an archive class, in which they cannot be read, " +
		"or only at a high price: exempt this prefix from the lifecycle rule, and copy them back to the standard class")
)

// HarmOfRules returns a warning if the server of a backend.Objects has shown that it takes objects away.
func HarmOfRules(objects any) (warning error) {
	o, says := objects.(interface {
		Expires() bool
		Archives() bool
	})
	if says && o.Expires() {
		warning = errExpires
	}
	if says && o.Archives() {
		warning = errors.Join(warning, errArchives)
	}
	return warning
}

type archivedAsEmptyKey struct{}

// ArchivedAsEmpty marks the listings of a context: they give an object in an archive class the size 0.
// Whoever compares sizes then takes the object for damaged, and writes it anew.
func ArchivedAsEmpty(ctx context.Context) context.Context {
	return context.WithValue(ctx, archivedAsEmptyKey{}, true)
}

// ListsArchivedAsEmpty reports whether a context has the mark of [ArchivedAsEmpty].
func ListsArchivedAsEmpty(ctx context.Context) bool { return ctx.Value(archivedAsEmptyKey{}) != nil }
