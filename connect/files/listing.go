package files

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// errMoved says that a reader must find its position again.
var errMoved = errors.New("the files changed while they were read")

// entry is a file as it was listed.
type entry struct {
	path string
	info os.FileInfo
	mute bool // its rows have positions, but are no events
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
	files  []entry
	last   int               // index of the last file with bytes; 0 if there is none
	copies map[string]string // names of compressed copies and of links, each with the name of the file that is read in its place
	extras bool              // the folder has markers, or several names of one file
	start  position          // before the first row
	at     time.Time
	took   time.Duration

	subfolders []string // paths, whatever the pattern
}

// list returns the files of a log. With withExtras, markers and links are listed as mute files; see older.go.
func list(ctx context.Context, path, pattern string, withExtras bool) (l listing, err error) {
	l.at, l.copies = time.Now(), map[string]string{}
	if _, err := filepath.Match(pattern, ""); err != nil {
		return l, fmt.Errorf("read %s with Config.Pattern %q: %w", path, pattern, err)
	}
	switch info, err := os.Stat(path); {
	case err != nil:
		return l, err
	case info.Mode().IsRegular():
		l.files = []entry{{path: path, info: info}}
		return l, nil
	case !info.IsDir():
		return l, fmt.Errorf("%s cannot be read again after a crash: want a file or a folder; read a pipe with files.NewDecoder", path)
	}
	all, errList := os.ReadDir(path)
	gone, errTrimmed := readTrimmed(path)
	if err := errors.Join(errList, errTrimmed); err != nil {
		return l, err
	}
	l.subfolders = subfoldersOf(path, all)
	all = slices.DeleteFunc(all, func(each fs.DirEntry) bool {
		_, isGone := slices.BinarySearch(gone.Files, each.Name())
		return isGone || !wanted(each.Name(), pattern)
	})
	err = l.add(ctx, path, all, pattern, withExtras)
	l.start, l.took = gone.Position, time.Since(l.at)
	return l, err
}

// add lists each file of a folder under one name.
func (l *listing) add(ctx context.Context, dir string, all []fs.DirEntry, pattern string, withExtras bool) error {
	resolved, errAbs := filepath.Abs(dir)
	resolved, err := filepath.EvalSymlinks(resolved)
	if err := errors.Join(errAbs, err); err != nil {
		return err
	}
	byName, byIdentity := map[string]string{}, map[string]string{}
	for _, each := range all {
		name := each.Name()
		e := entry{path: filepath.Join(dir, name), mute: isMarker(name, pattern)}
		if !withExtras && (e.mute || linksWithin(dir, each, pattern)) {
			l.extras = true
			continue
		}
		if first, is := byName[unpackedName(name)]; is { // it is being compressed
			l.copies[name] = first
			continue
		}
		byName[unpackedName(name)] = name
		if e.info, err = os.Stat(e.path); err != nil || ctx.Err() != nil {
			return cmp.Or(err, ctx.Err())
		}
		if !e.info.Mode().IsRegular() {
			continue
		}
		id := identity(resolved, each, e.info)
		if first, is := byIdentity[id]; is {
			l.copies[name], l.extras, e.mute = first, true, true
		} else if !e.mute {
			byIdentity[id] = name
		}
		if e.mute && !withExtras {
			continue
		}
		if l.files = append(l.files, e); e.begun() {
			l.last = len(l.files) - 1
		}
	}
	return nil
}

// tailSize is the number of bytes that an open file compares after each read.
const tailSize = 4 << 10

// openFile reads a file, and notices if it is cut or written anew meanwhile.
type openFile struct {
	file   *os.File
	ended  func() error // tells whether the context of the current call has ended
	isTorn func() bool  // tells whether an end here would make an event of an unfinished row; may be nil
	offset int64
	tail   []byte // the bytes before offset
	again  [tailSize]byte
}

func (e entry) open(ended func() error) (*openFile, error) {
	file, err := os.Open(e.path)
	if err != nil {
		return nil, err
	}
	if info, err := file.Stat(); err != nil || !os.SameFile(info, e.info) {
		return nil, errors.Join(errMoved, err, file.Close())
	}
	return &openFile{file: file, ended: ended}, nil
}

func (f *openFile) Read(into []byte) (int, error) {
	if err := f.ended(); err != nil { // a decompressor may read much and return nothing
		return 0, err
	}
	n, err := f.readPatiently(into)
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

// quietTime is how long a file that ends within a row must be unchanged, before that row counts as whole.
const quietTime = time.Second

// readPatiently waits at the end of a file for the rest of a row, as long as an upload may be writing it.
func (f *openFile) readPatiently(into []byte) (int, error) {
	n, err := f.file.Read(into)
	for began := time.Now(); err == io.EOF && time.Since(began) < quietTime && f.mayGrow(); {
		<-time.After(pollTime)
		if err := f.ended(); err != nil {
			return 0, err
		}
		n, err = f.file.Read(into)
	}
	return n, err
}

// mayGrow reports whether the file is torn, and has just been written. The clock of a file server may be ahead.
func (f *openFile) mayGrow() bool {
	if f.isTorn == nil || !f.isTorn() {
		return false
	}
	info, err := f.file.Stat()
	return err == nil && time.Since(info.ModTime()).Abs() < quietTime
}
