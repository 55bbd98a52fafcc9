package tables

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
)

// mostSegments bounds the open segments however many files the process may have.
const mostSegments = 1024

// segments reads the tables of a store on this machine. All tables of a segment share one
// descriptor. At the limit the segment that was opened first is closed, until its next read.
type segments struct {
	root string
	most int

	mu   sync.Mutex // guards the fields below, and the counts of the segments
	used map[string]*segment
	open []*segment // in the order of their opening
}

// segment is the [reader] of an object. Each table that has got it closes it once.
type segment struct {
	all    *segments
	object string
	tables int
	file   atomic.Pointer[os.File] // nil while it is closed
}

func newSegments(root string, most int) *segments {
	return &segments{root: root, most: most, used: map[string]*segment{}}
}

// use returns the segment for one more table.
func (ss *segments) use(object string) (*segment, error) {
	ss.mu.Lock()
	defer ss.mu.Unlock()
	s := ss.used[object]
	if s == nil {
		s = &segment{all: ss, object: object}
	}
	if err := ss.ensureOpen(s); err != nil {
		return nil, err
	}
	ss.used[object] = s
	s.tables++
	return s, nil
}

// ensureOpen gives a segment its descriptor. The caller holds the lock.
func (ss *segments) ensureOpen(s *segment) error {
	if s.file.Load() != nil {
		return nil
	}
	if len(ss.open) >= ss.most {
		ss.shut(ss.open[0])
	}
	f, err := os.Open(filepath.Join(ss.root, filepath.FromSlash(s.object)))
	if err != nil {
		return err
	}
	s.file.Store(f)
	ss.open = append(ss.open, s)
	return nil
}

// shut closes the descriptor of a segment, once the reads in progress end. The caller holds the lock.
func (ss *segments) shut(s *segment) {
	f := s.file.Swap(nil)
	if f == nil {
		return
	}
	_ = f.Close() // nothing was written
	ss.open = slices.DeleteFunc(ss.open, func(other *segment) bool { return other == s })
}

// ReadAt implements [reader].
func (s *segment) ReadAt(p []byte, offset int64) (int, error) {
	for {
		if f := s.file.Load(); f != nil {
			n, err := f.ReadAt(p, offset)
			if !errors.Is(err, os.ErrClosed) {
				return n, err
			}
		}
		if err := s.reopen(); err != nil {
			return 0, err
		}
	}
}

func (s *segment) reopen() error {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	if s.tables == 0 {
		return os.ErrClosed
	}
	return s.all.ensureOpen(s)
}

// Close implements [reader].
func (s *segment) Close() error {
	s.all.mu.Lock()
	defer s.all.mu.Unlock()
	s.tables--
	if s.tables == 0 {
		s.all.shut(s)
		delete(s.all.used, s.object)
	}
	return nil
}
