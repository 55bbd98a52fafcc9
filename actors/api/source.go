package api

import (
	"context"
	"fmt"
	"time"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
)

// Source is a log whose events have positions, and that can be read again from any of them: a file, a table, a topic. Positions
// are above 0 and only grow; they may have gaps. Reading again must give the same events at the same positions.
type Source[E any] interface {
	// Log names the log that is read: a topic and its partition, a table, a file. The name has 1 to 255 bytes. It is the same
	// after each restart and on every member that can read the log, so it is not a path that differs by machine. Different
	// logs have different names: if each member has its own log, the name includes the member.
	Log() string
	// Open returns a reader that begins with the first event after a position; 0 is the beginning of the log. If the log no longer
	// has all events after that position, the error is a [*TrimmedError].
	Open(ctx context.Context, position uint64) (Reader[E], error)
}

// Reader reads the events of a source in order. One goroutine at a time uses it.
type Reader[E any] interface {
	// Read puts up to len(events) events into the slice, which holds zero values before, and the position of each into positions.
	// These already hold the numbers that follow the last position: a log without gaps need not set them. Read waits
	// for at least one event, or returns an error: [io.EOF] if no event follows in this run. It may return one event
	// at a time, but should not wait for more while it has some. It returns soon after ctx ends.
	//
	// Sheaf copies the slices, maps and pointers of the events before it calls Read again. So an event may refer to a
	// buffer that the next call reuses, such as that of [bufio.Scanner.Bytes].
	//
	// Only io.EOF itself ends the source. After any other error, also one that wraps io.EOF, and after every error of Open, the source is
	// opened again. But a [*Progress] and an [*UndecodableError] are no failures, and Sheaf keeps reading from the same reader.
	Read(ctx context.Context, events []E, positions []uint64) (int, error)
	Close() error
}

// Ender is a [Reader] that knows how far its log reaches. Then [Status] tells how far the source lags. A reader is asked only between two reads.
// A [Source] of another type than its reader may be an Ender too: another goroutine asks it, also while Read waits.
type Ender interface {
	End() uint64 // position of the newest event in the log, as far as known; called about once a second
}

// Progress is what Read returns as its error, with or without events, to say how far the reader is. Like the events, the position must come
// again, or a later one, when the log is read again.
type Progress struct { //nolint:errname // like io.EOF, it is no failure
	Position uint64    // the log has no events up to here besides the returned ones; 0 if the reader does not know more
	CaughtUp time.Time // every event that the log had at this time was returned; zero if that is not known
}

func (p *Progress) Error() string { return fmt.Sprint("no more events up to position ", p.Position) }

// UndecodableError is what Read returns, after the preceding events, for a record that is no event. The source stops
// before it, unless the app takes dead letters: then the record becomes one, with this reason.
// But if Err is an [ErrTryAgain], a failure of the network or the end of a context, the source is opened again, and waits at this record.
type UndecodableError struct {
	Position uint64
	Data     []byte // the record; Sheaf owns it, and Key and Headers
	Err      error
	Key      []byte // the record's key, or its subject; nil if the log has none
	Headers  []Header
}

// Header is a header of a record. A name may occur several times.
type Header struct {
	Name  string
	Value []byte
}

// ErrTryAgain is wrapped by a decoder whose failure is not the fault of its record, such as that of a schema registry that is down.
var ErrTryAgain = errkind.ErrTryAgain

func (e *UndecodableError) Error() string {
	return fmt.Sprintf("the record at position %d cannot be decoded: %v", e.Position, e.Err)
}

func (e *UndecodableError) Unwrap() error { return e.Err }

// TrimmedError says that a log no longer has events that are not committed yet. To continue without them, the source
// returns a reader that begins at First.
type TrimmedError struct {
	Position uint64 // the events after this position are wanted
	First    uint64 // position of the oldest event that the log still has; 0 if unknown
}

func (e *TrimmedError) Error() string {
	if e.First == 0 {
		return fmt.Sprintf("the log no longer has the events after position %d: restore it, or let the source continue after the gap", e.Position)
	}
	return fmt.Sprintf("the log no longer has the events after position %d, it begins at %d: restore it, or let the source continue from there",
		e.Position, e.First)
}

// ChangedLogError says that a log lacks an event that was read from it before: it was compacted, cut, or made anew.
type ChangedLogError struct {
	Position uint64 // position of the event
	Sealed   bool   // the event is committed, and the log now ends before it
}

func (e *ChangedLogError) Error() string {
	if e.Sealed {
		return fmt.Sprintf("the log was seen to end before position %d, up to which it is committed, "+
			"so new events up to there are not read: "+
			"restore the log and restart this process; or, if it was made anew, attach it under a new name and Log, without the later events "+
			"that this name has read of it", e.Position)
	}
	return fmt.Sprintf("the log no longer has the event at position %d, which was read before and is not committed: "+
		"restore the log; or restart this process, to continue with the log as it is now", e.Position)
}
