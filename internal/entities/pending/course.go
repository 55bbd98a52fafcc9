package pending

import (
	"encoding/binary"

	"github.com/sheaf-go/sheaf/internal/base/errkind"
	"github.com/sheaf-go/sheaf/internal/base/varint"
)

// Course is what a [Wait] knows of a command that uses entity.Turn.Until or entity.Continue.
// Its bytes are the fields in their order: numbers as varints, texts after their lengths,
// and each failure as in a [Head], after a byte that says whether it is set.
type Course struct {
	Marks  Marks
	Parts  uint64 // counts the earlier parts, which have committed
	Streak uint64 // counts the last of these that have had no step and no wait

	// These are set once this part has been postponed. The times are milliseconds since 1970.

	Ticket   uint64 // orders it among the postponed commands of its entity
	Since    int64  // of its first wait
	Deadline int64
	Line     string // of its Until, such as "order.go:17"

	// First is the event with which the command began, if its sender has a method Refused for that.
	First string
	// Question is the first part, if a caller or a step waits for its reply.
	Question Question
	// Err is what Until has returned, with the mark Decided; or the argument of Failed, with Cleans.
	Err *errkind.Error
	// Missed is an interruption that has come too late for this part, and so is for the next one.
	Missed *errkind.Error
}

// Question names a command with a reply, and the version of the app that has run it.
type Question struct {
	Name    string
	Version Stamp
}

// Marks are the flags of a [Course]. The numbers are stored.
type Marks uint64

// The marks.
const (
	Fresh       Marks = 1 << iota // of a holder: it is a later part, and no run of it has counted yet
	Decided                       // of a holder: its Until has returned, and must do the same in each run
	Expired                       // its deadline has passed
	Cleans                        // of a holder: the part has failed, and its method Failed is to run
	Orphaned                      // its entity was deleted, so there is nothing to clean up
	MissedAbort                   // Missed is an abort
	ByClock                       // its deadline is a date that its method may compute from the time
)

// withCourse is a flag only in the bytes of a [Wait].
const withCourse Flags = 1 << 27

// Is reports whether any of some marks is set.
func (c Course) Is(some Marks) bool { return c.Marks&some != 0 }

// HasBegun reports whether the command was continued or postponed. It has then left its sender's order.
func (c Course) HasBegun() bool { return c.Parts > 0 || c.Ticket != 0 }

// CourseOf is a [ParseWait] for the course alone, which is quick if there is none.
func CourseOf(wait string) Course {
	if wait == "" || !storedFlags(wait).Has(withCourse) {
		return Course{}
	}
	return ParseWait(wait).Course
}

func (c Course) append(data []byte) []byte {
	for _, n := range [...]uint64{uint64(c.Marks), c.Parts, c.Streak, c.Ticket, uint64(c.Since), uint64(c.Deadline)} {
		data = binary.AppendUvarint(data, n)
	}
	data = varint.AppendText(varint.AppendText(data, c.Line), c.First)
	data = binary.AppendUvarint(varint.AppendText(data, c.Question.Name), uint64(c.Question.Version))
	for _, failure := range [...]*errkind.Error{c.Err, c.Missed} {
		if failure == nil {
			data = append(data, 0)
		} else {
			data = appendFailure(append(data, 1), failure)
		}
	}
	return data
}

func readCourse(r *varint.Reader) Course {
	c := Course{
		Marks: Marks(r.Uint()), Parts: r.Uint(), Streak: r.Uint(),
		Ticket: r.Uint(), Since: int64(r.Uint()), Deadline: int64(r.Uint()),
		Line: string(r.Text()), First: string(r.Text()),
		Question: Question{Name: string(r.Text()), Version: Stamp(r.Uint())},
	}
	for _, failure := range [...]**errkind.Error{&c.Err, &c.Missed} {
		if r.Uint() != 0 {
			*failure = readFailure(r)
		}
	}
	return c
}
