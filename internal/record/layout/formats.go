package layout

import "fmt"

// The formats of a store that this release opens. It runs a store only in the newest, to which the first record
// of a term raises it. The commands of sheaf leave the format as it is, unless a record needs a field that this lacks.
const (
	OldestFormat = 3
	NewestFormat = Level12
)

// The formats by their numbers. Code names the format that brought what it reads or writes, and never
// [NewestFormat]: the next release would otherwise turn a feature off in stores that already use it.
const (
	Level7  = 7
	Level8  = 8
	Level9  = 9
	Level10 = 10
	Level11 = 11
	Level12 = 12
)

// SavepointBefore names the savepoint that keeps the last record before a store rises to a format.
func SavepointBefore(format int) string { return fmt.Sprint("before-format-", format) }

// VersionSavepoints begins the names that [SavepointBeforeVersion] returns.
const VersionSavepoints = "before-version-"

// MaxPins is the largest number of savepoints in a store. Each savepoint keeps the segments of an epoch from
// garbage collection (I8).
const MaxPins = 64

// SavepointBeforeVersion names the savepoint that keeps the last record before a version of the app runs.
func SavepointBeforeVersion(version int) string { return fmt.Sprint(VersionSavepoints, version) }

// LacksReplies completes a sentence that begins with an incomplete savepoint.
const LacksReplies = "lacks the last replies of the program before it, which did not close: a rollback loses those too"
