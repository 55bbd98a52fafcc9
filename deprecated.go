package sheaf

import "github.com/sheaf-go/sheaf/internal/upgrade"

// Migrate returns an [App.Migrate] for states in the default codec. It decodes each as an Old, the
// type of the older version, and converts it. A state with a field that Old lacks is an error, so
// that no field is lost by mistake. A state that is a protobuf message keeps such fields as unknown ones.
//
// Deprecated: Use [MigrateFrom]. This function does not know which version it converts, so it is
// called again at the next. Open then fails if the function that ran last would change a state again.
func Migrate[Old, S any](convert func(Old) S) func(from int, state []byte) (S, error) {
	return upgrade.Unversioned(func(old Old) (S, error) { return convert(old), nil }, convert)
}
