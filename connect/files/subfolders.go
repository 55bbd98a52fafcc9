package files

import (
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// A subfolder may hold new files, or those that are done, and nothing tells which. So a source reads none, but
// warns once of one with files that it would read.

const (
	lookIntoEvery = 10 * time.Second // least time between two looks into the subfolders
	namesPerLook  = 64               // that are read of each
)

// subfolderWarning is that warning of one source.
type subfolderWarning struct {
	mu      sync.Mutex // guards the fields below
	looked  time.Time
	isGiven bool
}

func (w *subfolderWarning) check(subfolders []string, pattern string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.isGiven || len(subfolders) == 0 || time.Since(w.looked) < lookIntoEvery {
		return
	}
	w.looked = time.Now()
	if i := slices.IndexFunc(subfolders, func(path string) bool { return mayHoldData(path, pattern) }); i >= 0 {
		w.isGiven = true
		slog.Warn("files: a subfolder is not read: if its rows are new, give it a source of its own",
			"path", subfolders[i])
	}
}

// subfoldersOf returns the paths of those among the entries of a folder that are neither hidden nor temporary.
func subfoldersOf(dir string, all []fs.DirEntry) (paths []string) {
	for _, each := range all {
		if each.IsDir() && isData(each.Name(), "") {
			paths = append(paths, filepath.Join(dir, each.Name()))
		}
	}
	return paths
}

// mayHoldData reports whether a folder begins with a file that fits the pattern, or with further folders.
func mayHoldData(path, pattern string) bool {
	dir, err := os.Open(path)
	if err != nil {
		return false
	}
	defer dir.Close()
	some, _ := dir.ReadDir(namesPerLook) // a folder that cannot be read only gets no warning
	fits := func(each fs.DirEntry) bool { return isData(each.Name(), pattern) }
	return slices.ContainsFunc(some, fits) || len(subfoldersOf(path, some)) > 0
}

func isData(name, pattern string) bool { return wanted(name, pattern) && !isMarker(name, pattern) }
