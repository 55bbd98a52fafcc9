package journal

import (
	"errors"
	"io"
	"strconv"

	"github.com/sheaf-go/sheaf/backend"
	"github.com/sheaf-go/sheaf/internal/journal/notes"
)

// Files is a journal that is open for writing. Only one goroutine may use it at a time.
type Files struct {
	id    uint64
	hold  io.Closer
	files [2]File
	ends  [2]int64 // of the frames that are needed; 0 if none is
	turn  int      // the file that takes the next frame

	number uint64 // of the newest frame
	first  uint64 // of the first frame of this turn
	oldest uint64 // as the newest frame says
	failed error  // of a write; none follows it
}

// create makes the files of a new journal, with one frame.
func create(d Disk, id uint64, rec *backend.Record) (err error) {
	f := &Files{id: id, ends: [2]int64{page}, first: 1, oldest: 1}
	for i := range f.files {
		if f.files[i], err = d.Create(strconv.Itoa(i)); err != nil {
			return errors.Join(err, closeAll(f.files[:i]))
		}
	}
	zeros := make([]byte, page) // one large write would make large pages in the cache, and each sync would write a whole one
	for _, file := range f.files {
		for at := int64(0); at < newSize && err == nil; at += page {
			_, err = file.WriteAt(zeros, at)
		}
		if err == nil {
			err = writeAt(file, header(id), 0)
		}
	}
	if err == nil {
		_, err = f.Append(make([]byte, HeadSize), rec, false)
	}
	return errors.Join(err, closeAll(f.files[:]))
}

func writeAt(f File, data []byte, at int64) error {
	if _, err := f.WriteAt(data, at); err != nil {
		return err
	}
	return f.Sync()
}

// Open opens the journal that the newest record names. If it lacks something, the error is a [*backend.CorruptError] or a [*backend.MissingError].
func Open(d Disk, rec *backend.Record) (_ *Files, _ *Unsealed, err error) {
	f := &Files{id: IDOf(rec)}
	if f.files, err = open(d, rec, true); err != nil {
		return nil, nil, err
	}
	found, err := f.recover(rec)
	if err == nil {
		f.hold, err = d.Hold()
	}
	if err != nil {
		return nil, nil, errors.Join(err, closeAll(f.files[:]))
	}
	return f, found, nil
}

// recover finds the end of the journal. It writes the last frame again: a sync of it may have failed, and then no later sync covers it.
func (f *Files) recover(rec *backend.Record) (*Unsealed, error) {
	all, err := readFrames(f.files, f.id)
	if err != nil {
		return nil, err
	}
	found, err := unsealedIn(all, rec, true)
	if err != nil {
		return nil, err
	}
	for i := range all {
		x := &all[i]
		if f.ends[x.file] == 0 {
			f.first = x.number
		}
		f.ends[x.file] = x.end()
	}
	last := &all[len(all)-1]
	f.turn, f.number, f.oldest = last.file, last.number, last.oldest
	return found, writeAt(f.files[f.turn], last.bytes, last.offset)
}

// Size returns the bytes of the frames that are needed.
func (f *Files) Size() int64 { return f.ends[0] + f.ends[1] }

// Append makes a frame durable, of which the caller has left the first [HeadSize] bytes free. The argument replaced says that epochs up to that of
// the record have replaced the notes of all frames before the last turn. The result says whether a new turn has begun with this frame.
//
// After an error, all later writes fail: a second sync could succeed without the bytes of the first.
func (f *Files) Append(data []byte, rec *backend.Record, replaced bool) (turned bool, err error) {
	return f.append(data, rec, replaced, leastSize)
}

// append is Append for turns of at least some bytes.
func (f *Files) append(data []byte, rec *backend.Record, replaced bool, least int64) (turned bool, err error) {
	if f.failed != nil {
		return false, f.failed
	}
	turn, at, first, oldest := f.turn, f.ends[f.turn], f.first, f.oldest
	switch {
	case oldest == first && at >= least: // a durable frame says that the other file is free, so a crash may tear that
		turned, turn, at, first = true, 1-turn, page, f.number+1
		err = f.shrink(turn)
	case replaced:
		oldest = first
	}
	x := frame{number: f.number + 1, oldest: oldest, record: rec.Seq, epoch: rec.Epoch, offset: at, bytes: data}
	if x.putHead(f.id); err == nil {
		err = writeLast(f.files[turn], data, at)
	}
	if err != nil {
		f.failed = err
		return false, err
	}
	if f.turn, f.ends[turn], f.number, f.first, f.oldest = turn, x.end(), x.number, first, oldest; oldest == first {
		f.ends[1-turn] = 0
	}
	return turned, nil
}

// shrink cuts a free file that a burst has made much larger than the turns are now.
func (f *Files) shrink(file int) error {
	size, err := f.files[file].Size()
	if enough := 2 * max(f.Size(), leastSize); err == nil && size > 2*enough {
		return f.files[file].Truncate(enough)
	}
	return err
}

// Each calls yield with the notes of the frames that are needed, in their order, as [notes.Each] does.
func (f *Files) Each(yield func(n *notes.Note, stored []byte) error) error {
	number := f.oldest
	for _, file := range [...]int{1 - f.turn, f.turn} {
		data := make([]byte, f.ends[file])
		if _, err := f.files[file].ReadAt(data, 0); err != nil {
			return err
		}
		for _, x := range framesIn(nil, data, file, f.id) {
			if x.number != number {
				break
			}
			if err := notes.Each(x.notes(), yield); err != nil {
				return err
			}
			number++
		}
	}
	if number != f.number+1 {
		return corrupt(f.turn, "frame %d is damaged", number)
	}
	return nil
}

// Close closes the files.
func (f *Files) Close() error { return errors.Join(closeAll(f.files[:]), f.hold.Close()) }
