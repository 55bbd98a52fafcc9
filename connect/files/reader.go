package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sheaf-go/sheaf"
	"github.com/sheaf-go/sheaf/internal/base/waiting"
	"github.com/sheaf-go/sheaf/internal/connector"
)

const (
	pollTime  = 100 * time.Millisecond // least time between two looks for more rows
	pollRest  = 20                     // that time is also so many times that of a look
	maxBatch  = 1 << 20                // unpacked bytes of rows after which Read returns
	longBatch = 100 * time.Millisecond // time after which Read soon returns the events that it has
	tornTime  = 3 * time.Second        // for which a followed file may end within quotes or a compressed stream, before that is an error
)

// reader reads the files of a listing. When they do anything but grow at their end, it seeks its position again.
type reader[E any] struct {
	source *Source[E]
	place  *place
	ended  func() error // Err of the context of the current call
	lost   bool         // a context ended within a row, so the reader must seek its position again

	withExtras bool // see list
	listed     listing
	passed     []passed // the first of the listed files
	at         position

	file    *openFile // the file after the passed files; nil if it is not open
	decoder *Decoder[E]
	from    position // before its first row

	idle      bool      // all that was listed is read
	tornAt    position  // where it last paused
	tornSince time.Time // since when it gets no further there, although it is not caught up
}

// place is where a reader is. As an error it explains a wait, and other goroutines read it.
type place struct {
	file atomic.Pointer[string]
	line atomic.Int64 // of the row that is being decoded; 0 between two rows
}

func (p *place) Error() string {
	if line := p.line.Load(); line > 0 {
		return fmt.Sprintf("%s: line %d: the decoder has not returned: check what it waits for", *p.file.Load(), line)
	}
	return fmt.Sprintf("still reading %s: after a start, the rows up to the position are checked first; "+
		"otherwise check the disk, and that the file has lines of text", *p.file.Load())
}

// enter begins a call that may hang.
func (r *reader[E]) enter(ctx context.Context) (leave func()) {
	r.ended = ctx.Err
	return waiting.For(ctx, r.place)
}

// seek continues after a position, if the files still lead to it.
func (r *reader[E]) seek(ctx context.Context, to position) error {
	err := r.seekIn(ctx, to, false)
	if errors.Is(err, ErrChanged) && r.seeksAmongExtras(ctx, to) {
		return nil
	}
	if err != nil {
		r.at, r.lost = to, true
	}
	return cmp.Or(ctx.Err(), err)
}

func (r *reader[E]) seekIn(ctx context.Context, to position, withExtras bool) error {
	s, furthest := r.source, r.source.furthest.Load()
	r.place.file.Store(&s.path)
	listed, err := s.list(ctx, withExtras)
	if err := errors.Join(err, r.Close()); err != nil {
		return err
	}
	if to.rows() < listed.start.rows() {
		return fmt.Errorf("%s was trimmed (remove %s after you restore all its files, or to let a new store count only those that are left): %w",
			s.path, trimmedName, &sheaf.TrimmedError{Position: uint64(to)})
	}
	*r = reader[E]{source: s, place: r.place, ended: r.ended, withExtras: withExtras, listed: listed, at: listed.start, tornSince: listed.at}
	if known := s.known.Load(); known != nil {
		for i, p := range *known {
			if i+1 >= len(listed.files) || !p.same(listed.files[i]) || p.from != r.at || p.to.rows() > to.rows() {
				break
			}
			r.passed, r.at = append(r.passed, p), p.to
		}
	}
	for err == nil && r.at.rows() < to.rows() {
		if err = ctx.Err(); err == nil {
			_, err = r.row(ctx)
		}
	}
	var found string
	switch {
	case err == nil && r.at == to:
		return nil
	case err == io.EOF:
		found = fmt.Sprintf("it has only %d", r.at.rows())
	case err != nil && !errors.Is(err, ErrChanged):
		return err
	case err != nil:
		found = "rows were added before " + r.decoder.name
	case r.file == nil:
		found = "it begins with others"
	default:
		found = fmt.Sprintf("it has others up to line %d of %s", r.decoder.line, r.decoder.name)
	}
	s.known.Store(nil)
	s.furthest.Store(furthest) // none of the rows that were passed here counts
	return fmt.Errorf("%d rows were read from %s, and now %s: %w: put back what was read, and give a late file a name that sorts last; "+
		"or attach only the unread rows, under a new name and Config.Log", to.rows(), s.path, found, ErrChanged)
}

// row returns the next row of the listed files. The last file with bytes stays open at its end: a rotation makes the next file
// before the writer has finished this one.
func (r *reader[E]) row(ctx context.Context) (row []byte, err error) {
	for len(r.listed.files) > 0 {
		e, last := r.listed.files[len(r.passed)], len(r.passed) >= r.listed.last
		if r.file == nil {
			r.place.file.Store(new(e.path))
			if r.file, err = e.open(func() error { return r.ended() }); err != nil {
				return nil, err
			}
			r.file.isTorn = r.isTorn
			r.decoder = newDecoder(e.path, r.file, r.source.format)
			r.decoder.at, r.from = r.at, r.at
		}
		r.decoder.text.growing = last && r.source.config.Follow
		row, err = r.decoder.row(ctx)
		if err == nil && r.at == r.from {
			err = r.source.begin(beginning{e, r.from, string(row)})
		}
		if err != nil && err != io.EOF && ctx.Err() == nil && r.decoder.seeksHeader() && len(r.listed.files) > 1 {
			err = fmt.Errorf("%w; Config.Pattern keeps a file out that is no table", err)
		}
		if r.at = r.decoder.at; err != io.EOF || last {
			return row, err
		}
		r.passed = append(r.passed, passed{e, r.from, r.at})
		r.source.known.Store(new(r.passed))
		if err := r.Close(); err != nil {
			return nil, err
		}
	}
	return nil, io.EOF
}

// isTorn reports, while a file is being read, whether a job has only the beginning of a row. A compressed stream
// that ends early is an error anyway.
func (r *reader[E]) isTorn() bool {
	text := &r.decoder.text
	return !r.source.config.Follow && text.plain && text.unread.Len() > 0
}

// Read returns the rows that are there. At the end of a followed log it says so once for each look.
func (r *reader[E]) Read(ctx context.Context, events []E, positions []uint64) (n int, err error) {
	if err := r.rest(ctx); err != nil {
		return 0, err
	}
	defer r.enter(ctx)()
	if r.lost {
		err = r.seek(ctx, r.at)
	} else if r.idle {
		r.idle = false
		_, err = r.look(ctx)
	}
	for size, began := 0, time.Now(); err == nil && n < len(events) && size < maxBatch; {
		var row []byte
		before := r.at
		switch row, err = r.newRow(ctx); {
		case err != nil:
			err = r.noRow(ctx, err)
		case !r.decoder.header && !r.listed.files[len(r.passed)].mute:
			if events[n], err = r.event(ctx, row, before); err != nil {
				return n, err
			}
			positions[n], size = uint64(r.at), size+len(row)
			if n++; n&(n-1) == 0 && time.Since(began) > longBatch { // so a slow decoder does not look like one that hangs
				return n, nil
			}
		}
	}
	return n, err
}

// newRow is row for one that has not counted yet. A seek must pass a copy whose rows have.
func (r *reader[E]) newRow(ctx context.Context) ([]byte, error) {
	before := r.at
	row, err := r.row(ctx)
	if err != nil || before != r.from || r.listed.files[len(r.passed)].mute {
		return row, err
	}
	if err := r.listed.refuseCopy(ctx, len(r.passed)); err != nil {
		r.at, r.lost = before, true // so the next call comes to this row again
		return nil, err
	}
	return row, nil
}

// event decodes the last row. If the context ends meanwhile, the row is not at fault, and it is read again.
func (r *reader[E]) event(ctx context.Context, row []byte, before position) (e E, err error) {
	if err = ctx.Err(); err == nil {
		r.place.line.Store(int64(r.decoder.line))
		e, err = r.decoder.event(ctx, row)
		r.place.line.Store(0)
	}
	if err != nil && ctx.Err() != nil {
		r.at, r.lost, err = before, true, ctx.Err()
	}
	return e, err
}

// noRow returns what Read says about an error of row; nil if it can try again.
func (r *reader[E]) noRow(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		r.lost = true
		return ctx.Err()
	case errors.Is(err, errMoved):
		return r.seek(ctx, r.at)
	case r.source.config.Follow:
		return r.pause(err)
	case err == io.EOF:
		return r.end(ctx)
	}
	return err
}

// end returns io.EOF unless the files have changed.
// A job takes an end for success, so a wrong folder or a new file has none.
func (r *reader[E]) end(ctx context.Context) error {
	if changed, err := r.look(ctx); changed || err != nil {
		return err
	}
	if r.at == 0 && !slices.ContainsFunc(r.listed.files, entry.begun) {
		return fmt.Errorf("%s has nothing to read: check the path and Config.Pattern, or set Config.Follow", r.source.path)
	}
	return io.EOF
}

// pause returns what to say about an error of a followed log.
func (r *reader[E]) pause(err error) error {
	r.idle = true
	switch {
	case err == io.EOF && r.file != nil && r.decoder.text.inQuotes():
		err = fmt.Errorf("%s: line %d: waiting for the end of a quote: close or remove it", r.decoder.name, r.decoder.text.lines+1)
	case err == io.EOF:
		r.tornSince = time.Now()
		return &sheaf.Progress{CaughtUp: r.listed.at}
	case !errors.Is(err, io.ErrUnexpectedEOF) || r.file == nil || !r.decoder.text.growing:
		return err
	}
	if r.tornAt != r.at {
		r.tornAt, r.tornSince = r.at, time.Now()
	}
	if time.Since(r.tornSince) < tornTime {
		return &sheaf.Progress{}
	}
	return err
}

// rest lets an idle reader wait for its next look.
func (r *reader[E]) rest(ctx context.Context) error {
	if r.idle {
		select {
		case <-ctx.Done():
		case <-time.After(max(pollTime, pollRest*r.listed.took)):
		}
	}
	return ctx.Err()
}

// look lists the files again.
func (r *reader[E]) look(ctx context.Context) (changed bool, err error) {
	now, err := r.source.list(ctx, r.withExtras)
	if err != nil {
		return false, err
	}
	changed = now.start != r.listed.start || !slices.EqualFunc(now.files, r.listed.files, entry.same)
	if changed && !r.hasOnlyGrown(now) {
		return true, r.seek(ctx, r.at)
	}
	r.listed = now
	return changed, nil
}

func (r *reader[E]) hasOnlyGrown(now listing) bool {
	i := len(r.passed)
	if r.file == nil || now.start != r.listed.start || len(now.files) <= i || !slices.EqualFunc(now.files[:i], r.listed.files[:i], entry.same) {
		return false
	}
	was, is, text := r.listed.files[i], now.files[i], &r.decoder.text
	return was.same(is) || text.plain && text.growing && was.isFile(is) && is.info.Size() > was.info.Size()
}

// Close closes the open file.
func (r *reader[E]) Close() error {
	open := r.file
	if r.file = nil; open == nil {
		return nil
	}
	return open.file.Close()
}

var _ connector.BadRecordPasser = (*reader[int])(nil)

// PassesBadRecords tells Sheaf that no failure of this reader is the fault of one event.
func (*reader[E]) PassesBadRecords() {}

// GivesFreshEvents tells Sheaf that it need not copy the events.
func (*reader[E]) GivesFreshEvents() {}
