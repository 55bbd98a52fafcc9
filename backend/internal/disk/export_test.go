package disk

// Functions that tests call directly.
var (
	FileName   = fileName
	KeySegment = keySegment
	LockFile   = lockFile
)

// MakeDir makes the directory of a store.
func MakeDir(dir string, d Steps) error { return d.makeDir(dir) }
