package embedded

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/ncruces/go-sqlite3"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/mirror/folder"
)

// This file tells a mirror from any other file, by SQLite's header: https://sqlite.org/fileformat.html.

const (
	magic         = "SQLite format 3\x00"
	applicationAt = 68
	application   = 0x53686566 // "Shef"
)

// pageSize is half the usual one, since most changes are alone in their page, and each writes that to the log.
const pageSize = 2048

// checkHeader accepts a mirror, an empty file, and none.
func checkHeader(path string) error {
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()

	header, err := io.ReadAll(io.LimitReader(f, applicationAt+4))
	if err != nil || len(header) == 0 {
		return err
	}
	mark := binary.BigEndian.AppendUint32(nil, application)
	if len(header) > applicationAt && bytes.HasPrefix(header, []byte(magic)) && bytes.Equal(header[applicationAt:], mark) {
		return nil
	}
	return &backend.ConfigError{
		Key: "the file of the mirror", Value: strconv.Quote(path), Problem: "holds something else",
		Remedy: "name a new file; if this one is a damaged mirror, delete it",
	}
}

var errGone = errors.New("a file of the mirror was deleted or replaced")

// files are a database and its log, by their paths.
type files map[string]fs.FileInfo

func filesAt(path string) (files, error) {
	all := files{}
	for _, name := range []string{path, path + "-wal", path + "-shm"} {
		info, err := os.Stat(name)
		if err != nil {
			return nil, err
		}
		all[name] = info
	}
	return all, nil
}

// check comes before a new connection, which would not see what the writer goes on putting into a deleted file.
func (all files) check() error {
	for path, was := range all {
		now, err := os.Stat(path)
		if errors.Is(err, fs.ErrNotExist) || err == nil && !os.SameFile(was, now) {
			return errGone
		}
	}
	return nil
}

// create makes the file unless it is a mirror. Only this user may read it.
func create(file *folder.File) error {
	if info, err := os.Stat(file.Path()); err == nil && info.Size() > 0 && checkHeader(file.Path()) == nil {
		return nil
	}
	if err := file.Remove(); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file.Path()), 0o700); err != nil {
		return err
	}
	if err := os.WriteFile(file.Path(), nil, 0o600); err != nil {
		return err
	}
	c, err := sqlite3.OpenFlags(file.Path(), sqlite3.OPEN_READWRITE)
	if err != nil {
		return err
	}

	// The mark is the first write, and is in the file itself before there is a log. Without checksums, a changed bit
	// would be a wrong answer.
	err = c.Exec(fmt.Sprintf("PRAGMA page_size = %d; PRAGMA application_id = %d", pageSize, application))
	if err == nil {
		err = c.EnableChecksums("main")
	}
	return errors.Join(err, c.Close())
}
