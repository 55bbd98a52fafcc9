package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/sheaf-go/sheaf"
)

// Config holds the options of a source.
type Config struct {
	Follow  bool   // wait for more rows and files; default: the source ends permanently after the last row
	Pattern string // the files of a folder that are read, as for [filepath.Match] but in any case; default: all. Temporary files and markers are left out
	Log     string // name of the log in the store; default: the last element of the path
}

// Source reads a file, or the files of a folder in the order of their names, as one log. If they no longer begin with the rows that
// were read, it fails with [ErrChanged] until they do.
type Source[E any] struct {
	path   string
	format Format[E]
	config Config

	known    atomic.Pointer[[]passed]  // spares the next reader the files that have not changed
	furthest atomic.Pointer[beginning] // of the last file that a reader has reached
	warned   atomic.Bool               // Config.Pattern was checked against the path
	trimming sync.Mutex                // one Trim at a time
}

var _ sheaf.Source[string] = (*Source[string])(nil)

// NewSource returns the source of a file or folder, which need not exist yet.
func NewSource[E any](path string, format Format[E], config Config) *Source[E] {
	format.warn(path)
	if strings.Contains(config.Pattern, "/") {
		noEffect(path, "Config.Pattern matches names in the folder itself, so this one matches nothing: give each subfolder a source")
	}
	return &Source[E]{path: path, format: format, config: config}
}

// Log returns the name of the log.
func (s *Source[E]) Log() string { return cmp.Or(s.config.Log, filepath.Base(s.path)) }

// Open checks the rows up to a position, without decoding them, and returns a reader of the others.
func (s *Source[E]) Open(ctx context.Context, after uint64) (sheaf.Reader[E], error) {
	r, err := s.open(ctx, after)
	if err != nil {
		return nil, err
	}
	return r, nil
}

// beginning is the first row of a file.
type beginning struct {
	entry
	from position // before it
	row  string
}

// begin refuses a file that comes a second time, after its own copy: a rotation that copies and then cuts is half done. Positions cannot tell.
func (s *Source[E]) begin(b beginning) error {
	switch was := s.furthest.Load(); {
	case was != nil && b.from > was.from && b.isFile(was.entry) && b.row == was.row:
		return fmt.Errorf("%s still begins with a row that was read, after a file that is new or has grown: %w: if that is a copy, remove it or "+
			"cut the original; if not, restart this process", b.path, ErrChanged)
	case was == nil || b.from > was.from || b.path == was.path:
		s.furthest.Store(&b)
	}
	return nil
}

func (s *Source[E]) open(ctx context.Context, after uint64) (*reader[E], error) {
	r := &reader[E]{source: s, place: &place{}}
	r.place.file.Store(&s.path)
	defer r.enter(ctx)()
	if s.config.Pattern != "" && !s.warned.Load() {
		if info, err := os.Stat(s.path); err == nil && !s.warned.Swap(true) && !info.IsDir() {
			noEffect(s.path, "Config.Pattern applies only to a folder: remove it")
		}
	}
	if err := r.seek(ctx, position(after&^spareMask)); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}
