package files

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/sheaf-go/sheaf"
)

const (
	pollTime = 100 * time.Millisecond // least time between two looks for more rows
	pollRest = 20                     // that time is also so many times that of a look
	tornTime = 3 * time.Second        // for which a followed file may end within quotes or a compressed stream, before that is an error
)

// reader reads the files of a listing. When they do anything but grow at their end, it seeks its position again.
type reader[E any] struct {
	source *Source[E]
	listed listing
	passed []passed // the first of the listed files
	at     position

	file    *openFile // the one behind those; nil if it is not open
	decoder *Decoder[E]
	from    position // before its first row

	idle      bool      // all that was listed is read
	tornAt    position  // where it last paused
	tornSince time.Time // since when it gets no further there, although it is not caught up
}

// seek goes behind a position, if the files still lead to it.
func (r *reader[E]) seek(ctx context.Context, to position) error {
	s, furthest := r.source, r.source.furthest.Load()
	listed, err := list(s.path, s.config.Pattern)
	if err := errors.Join(err, r.Close()); err != nil {
		return err
	}
	if to.rows() < listed.start.rows() {
		return fmt.Errorf("%s was trimmed (remove %s after you restore all its files, or to let a new store count only those that are left): %w",
			s.path, trimmedName, &sheaf.TrimmedError{Position: uint64(to)})
	}
	*r = reader[E]{source: s, listed: listed, at: listed.start, tornSince: listed.at}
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
			_, err = r.row()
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
func (r *reader[E]) row() (row []byte, err error) {
	for len(r.listed.files) > 0 {
		e, last := r.listed.files[len(r.passed)], !slices.ContainsFunc(r.listed.files[len(r.passed)+1:], entry.begun)
		if r.file == nil {
			if r.file, err = e.open(); err != nil {
				return nil, err
			}
			r.decoder = NewDecoder(e.path, r.file, r.source.format)
			r.decoder.at, r.from = r.at, r.at
		}
		r.decoder.text.growing = last && r.source.config.Follow
		row, err = r.decoder.row()
		if err == nil && r.at == r.from {
			err = r.source.begin(beginning{e, r.from, string(row)})
		}
		if err != nil && err != io.EOF && r.decoder.seeksHeader() && len(r.listed.files) > 1 {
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

// Read returns the rows that are there. At the end of a followed log it says so once for each look.
func (r *reader[E]) Read(ctx context.Context, events []E, positions []uint64) (n int, err error) {
	for err == nil && n < len(events) {
		if err := r.wait(ctx); err != nil {
			return n, err
		}
		var row []byte
		switch row, err = r.row(); {
		case err == nil:
			if events[n], err = r.decoder.event(row); err == nil {
				positions[n] = uint64(r.at)
				n++
			}
		case errors.Is(err, errMoved):
			err = r.seek(ctx, r.at)
		case r.source.config.Follow:
			err = r.pause(err)
		case err == io.EOF:
			err = r.end(ctx)
		}
	}
	return n, err
}

// end returns io.EOF unless the files have changed. An end is for good, so a wrong folder or a file that was just created has none.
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

// wait lets an idle reader rest, and look again.
func (r *reader[E]) wait(ctx context.Context) error {
	if !r.idle {
		return ctx.Err()
	}
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(max(pollTime, pollRest*r.listed.took)):
	}
	r.idle = false
	_, err := r.look(ctx)
	return err
}

// look lists the files again.
func (r *reader[E]) look(ctx context.Context) (changed bool, err error) {
	now, err := list(r.source.path, r.source.config.Pattern)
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

// PassesBadRecords tells Sheaf that no failure of this reader is the fault of one event.
func (*reader[E]) PassesBadRecords() {}
