package sheaf

import "github.com/sheaf-go/sheaf/internal/codec"

// Unknown keeps the fields that a later release has added to a struct, so that this release writes them
// back; see [App].Reversible. Embed it in the state of an app without entities, and in the elements of
// lists, at least one release before such a struct gains a field:
//
//	type Item struct {
//		sheaf.Unknown
//		Name string
//	}
//
// It serves only the struct that declares it, and moves with each copy of that, also into a command.
// It adds nothing to the stored bytes. Two structs that differ in an unknown field are not equal.
type Unknown = codec.Unknown
