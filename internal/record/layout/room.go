package layout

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
