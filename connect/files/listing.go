package files

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// errMoved says that a reader must find its position again.
var errMoved = errors.New("the files changed while they were read")

// entry is a file as it was listed.
type entry struct {
	path string
	info os.FileInfo
}

func (e entry) begun() bool { return e.info.Size() > 0 }

func (e entry) isFile(o entry) bool { return e.path == o.path && os.SameFile(e.info, o.info) }

func (e entry) same(o entry) bool {
	return e.isFile(o) && e.info.Size() == o.info.Size() && e.info.ModTime().Equal(o.info.ModTime())
}

// passed is a file that was read to its end.
type passed struct {
	entry
	from, to position
}

// listing is the files of a log at some time.
type listing struct {
	files []entry
	twins []string // names of compressed copies of them
	start position // before the first row
	at    time.Time
	took  time.Duration
}

func list(path, pattern string) (l listing, err error) {
	l.at = time.Now()
	if _, err := filepath.Match(pattern, ""); err != nil {
		return l, fmt.Errorf("read %s with Config.Pattern %q: %w", path, pattern, err)
	}
	switch info, err := os.Stat(path); {
	case err != nil:
		return l, err
	case info.Mode().IsRegular():
		l.files = []entry{{path, info}}
		return l, nil
	case !info.IsDir():
		return l, fmt.Errorf("%s cannot be read twice: want a file or a folder", path)
	}
	all, errList := os.ReadDir(path)
	gone, errNote := readTrimmed(path)
	if err := errors.Join(errList, errNote); err != nil {
		return l, err
	}
	names := map[string]bool{}
	for _, each := range all {
		if _, isGone := slices.BinarySearch(gone.Files, each.Name()); isGone || !wanted(each.Name(), pattern) {
			continue
		}
		unpacked := unpackedName(each.Name())
		if names[unpacked] { // it is being compressed
			l.twins = append(l.twins, each.Name())
			continue
		}
		names[unpacked] = true
		e := entry{path: filepath.Join(path, each.Name())}
		if e.info, err = os.Stat(e.path); err != nil {
			return l, err
		}
		if e.info.Mode().IsRegular() {
			l.files = append(l.files, e)
		}
	}
	l.start, l.took = gone.Position, time.Since(l.at)
	return l, nil
}

func unpackedName(name string) string {
	return strings.TrimSuffix(strings.TrimSuffix(name, ".gz"), ".zst")
}

func wanted(name, pattern string) bool {
	if strings.HasPrefix(name, ".") {
		return false
	}
	name, pattern = strings.ToLower(name), strings.ToLower(pattern)
	for _, temporary := range []string{".tmp", ".part", "~"} {
		if strings.HasSuffix(name, temporary) && !strings.HasSuffix(pattern, temporary) {
			return false
		}
	}
	is, _ := filepath.Match(pattern, name) // list has checked it
	return is || pattern == ""
}

// tailSize is the number of bytes that an open file compares after each read.
const tailSize = 4 << 10

// openFile reads a file, and notices if it is cut or written anew meanwhile.
type openFile struct {
	file   *os.File
	offset int64
	tail   []byte // the bytes before offset
	again  [tailSize]byte
}

func (e entry) open() (*openFile, error) {
	file, err := os.Open(e.path)
	if err != nil {
		return nil, err
	}
	if info, err := file.Stat(); err != nil || !os.SameFile(info, e.info) {
		return nil, errors.Join(errMoved, err, file.Close())
	}
	return &openFile{file: file}, nil
}

func (f *openFile) Read(into []byte) (int, error) {
	n, err := f.file.Read(into)
	found, failed := f.file.ReadAt(f.again[:len(f.tail)], f.offset-int64(len(f.tail)))
	if failed != nil && failed != io.EOF {
		return 0, failed
	}
	if !bytes.Equal(f.again[:found], f.tail) {
		return 0, errMoved
	}
	f.offset += int64(n)
	f.tail = append(f.tail, into[max(0, n-tailSize):n]...)
	f.tail = slices.Delete(f.tail, 0, max(0, len(f.tail)-tailSize))
	return n, err
}
