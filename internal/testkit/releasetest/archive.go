package releasetest

import (
	"archive/zip"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// recordVariable names the release that is being recorded; it is unset in any other run.
const recordVariable = "SHEAF_RECORD_RELEASE"

// Unpack writes the files of an archive into dir.
func Unpack(archive, dir string) error {
	files, err := zip.OpenReader(archive)
	if err != nil {
		return fmt.Errorf("open the recorded files: %w", err)
	}
	defer files.Close()
	return os.CopyFS(dir, files)
}

// Copy returns a new folder with the files of an archive.
func Copy(t *testing.T, archive string) string {
	t.Helper()
	dir := t.TempDir()
	Must(t, Unpack(archive, dir))
	return dir
}

// Archive returns the path of what a release has left of a script, from the folder of its test.
func Archive(release, script string) string {
	return filepath.Join("testdata", release, script+".zip")
}

// Record saves dir as the archive of a script, if a release is being recorded.
func Record(t *testing.T, script, dir string) {
	t.Helper()
	release := os.Getenv(recordVariable)
	if release == "" {
		return
	}
	archive := Archive(release, script)
	Must(t, os.MkdirAll(filepath.Dir(archive), 0o777))

	Must(t, removeReserves(dir))

	// What a release has written never changes, so an archive that exists is an error.
	file, err := os.OpenFile(archive, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o666)
	Must(t, err)
	packer := zip.NewWriter(file)
	Must(t, errors.Join(packer.AddFS(os.DirFS(dir)), packer.Close(), file.Close()))
}

// removeReserves removes the room that each store in dir holds back for a full disk. That is 2 MiB of
// noise without data, which the next start writes again.
func removeReserves(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(filepath.ToSlash(path), "/.sheaf/reserve") {
			return err
		}
		if err := os.RemoveAll(path); err != nil {
			return err
		}
		return fs.SkipDir
	})
}
