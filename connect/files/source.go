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
//
// With Follow, the source looks for new rows every 100 ms, or less often if listing the folder
// takes over 5 ms, and tells Sheaf when it has caught up. It reads a last line without an ending
// once that is written, or once the next file has its first byte. It stops if a file ends inside
// quotes or inside a compressed stream for three seconds. It reads a compressed file again
// from its start each time that the file grows. Without Follow, a source that has never read
// a row, and finds no files or only empty ones, fails instead of ending. It takes a last line
// without an ending once the file has been unchanged for a second. An upload may pause for longer,
// so give it a temporary name, such as a.part, until it is complete.
//
// If a source of the single file app.log has stopped at a rotation, rename the old file so that it
// sorts first. Then point the source at the folder, set Log to "app.log", and exclude other files
// with a Pattern such as "app*.log".
//
// Two formats in one folder need two sources, each with its own Pattern and Log.
type Config struct {
	Follow  bool   // wait for more rows and files; default: the source ends after the last row, for this run
	Pattern string // the files of a folder that are read, as for [filepath.Match] but in any case; default: all. Temporary files and markers are left out
	Log     string // name of the log in the store; default: the last element of the path
}

// Source reads a file, or the files of a folder in the order of their names, as one log. If they no longer begin with the rows that
// were read, it fails with [ErrChanged] until they do.
//
// The order is that of the bytes of the names. The source recognizes gzip and zstd by their first
// bytes. Of a folder, it leaves out:
//   - Hidden files, subfolders, pipes and devices. Give a file or a subfolder a source of its own.
//     The default logger of log/slog gets one warning if a subfolder seems to hold data.
//   - Temporary files, such as a.tmp, a.part and a.csv~, unless [Config].Pattern has the same
//     ending.
//   - A compressed copy beside its original, such as a.csv.gz beside a.csv.
//   - A second name for a file that it already reads, such as a link current.log. Of two hard
//     links, it reads the name that sorts first. On Windows, hard links count as separate files.
//   - Markers of jobs, such as _SUCCESS, _FAILED, _DONE, _READY, _metadata, _manifest,
//     _started_4711 and _committed_4711, unless Pattern begins with an underscore.
//   - Checksums and files of Windows and Office, such as a.crc, a.md5, a.sha256, Thumbs.db,
//     desktop.ini and ~$a.csv, unless Pattern names them.
//
// It does read other names that begin with an underscore, such as _2026.csv, and it follows links
// to files outside the folder. At a copy such as a.csv.bak it stops, with [ErrCopy].
//
// If a read takes over two seconds, Status.Problems names the file, and the line if the decoder
// hangs. The command sheaf skip-event does not help a source that has stopped at a file.
type Source[E any] struct {
	path   string
	format Format[E]
	config Config

	known    atomic.Pointer[[]passed]  // spares the next reader the files that have not changed
	furthest atomic.Pointer[beginning] // of the last file that a reader has reached
	warned   atomic.Bool               // Config.Pattern was checked against the path
	trimming sync.Mutex                // one Trim at a time

	subfolders subfolderWarning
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

// list returns the files of the source; see the function of that name.
func (s *Source[E]) list(ctx context.Context, withExtras bool) (listing, error) {
	l, err := list(ctx, s.path, s.config.Pattern, withExtras)
	s.subfolders.check(l.subfolders, s.config.Pattern)
	return l, err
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
